import type { VersionRange } from '../../../../src/common/status/node-status.ts';
import type { DefinedCall } from '../../../../src/definition/base/envelope.ts';
import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import { hooks, type StateMachine, type StateMachineHooks } from '../../../../src/node/base/state-machine.ts';
import type { KvResult } from '../../../worlds/workload/history.ts';
import { isForeignCommand, type KvCommand, type KvQuery } from '../../../worlds/workload/kv.ts';
import { bytesOf, type CheckedLedger, streamOf, whenSettled } from './checked-ledger.ts';

type KvMachine = StateMachine<KvCommand, KvResult, KvQuery, KvResult>;

/**
 * Returns one state machine that holds the key-value map and the ledger, so that all other checkers run as usual. The
 * ledger has the versions of the map, which `upgrade` steps deploy. A snapshot holds the ledger in its header line.
 */
export function withLedger(kv: KvMachine, newLedger: (versions: VersionRange) => CheckedLedger): KvMachine {
  const ofKv = kv[hooks] ?? {};
  const ledger = newLedger(ofKv.versions ?? { min: 1, max: 1 });
  const own = ledger[hooks] as Required<StateMachineHooks>;
  const { digest, ...others } = own;
  return {
    [hooks]: {
      ...ofKv,
      ...others,
      // The checkers of versions expect a new cluster to begin with the lowest.
      startsAtHighestVersion: false,
      ...(ofKv.digest && { digest: () => `${ofKv.digest?.()} ${digest()}` }),
      async migrate(step) {
        await ofKv.migrate?.(step);
        await own.migrate(step);
      },
      async tryMigrate(steps) {
        await ofKv.tryMigrate?.(steps);
        await own.tryMigrate(steps);
      },
    },
    apply(command, meta) {
      if (!isForeignCommand(command)) return kv.apply(command, meta);
      return whenSettled(
        () => ledger.apply(Object(command).call, meta),
        // A compare-and-set that fails changes only the chained digest of the map, which then covers the ledger's.
        () => kv.apply({ kind: 'cas', key: String(digest()), expected: 0, value: 0 }, meta),
      ) as KvResult;
    },
    query: (query, ...context) =>
      Array.isArray(query)
        ? (ledger.query(query as unknown as DefinedCall) as KvResult)
        : kv.query(query, ...context),
    snapshot() {
      const [header = new Uint8Array(), ...rest] = (kv.snapshot?.() ?? []) as Iterable<Uint8Array>;
      const read = ledger.freeze();
      return (function* () {
        yield Buffer.from(`${JSON.stringify({ ...parseHeader(header), ledger: read() })}\n`);
        yield* rest;
      })();
    },
    async restore(chunks, meta) {
      const bytes = await bytesOf(chunks);
      await kv.restore?.(streamOf(bytes), meta);
      await ledger.load(parseHeader(bytes).ledger, meta);
    },
  };
}

/** Returns a node or client whose commands are marked as those of another workload than the map's. */
export function besideKv(target: object, sentAtMs: number): CallTarget {
  const inner = target as CallTarget;
  return {
    propose: (call, options) => inner.propose({ call, sentAtMs } as never, options),
    read: (query, options) => inner.read(query, options),
    subscribe: (stream, options) => inner.subscribe(stream, options),
  };
}

function parseHeader(bytes: Uint8Array) {
  return JSON.parse(Buffer.from(bytes).toString().split('\n', 1).join());
}
