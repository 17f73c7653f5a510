import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import type { SimulatedRandom } from '../../lab/worlds/world/simulated/engine/random.ts';
import { connect } from '../../src/client/index.ts';
import {
  type CoordinationCommand,
  CoordinationRefused,
  Coordinator,
  coordination,
  type Page,
  type RangeOptions,
  type Watch,
  type WatchedRevision,
} from '../../src/coordination/index.ts';
import { Compacted, RaftNode } from '../../src/index.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { tcpTransport } from '../../src/transport/index.ts';
import { type Calls, call, HISTORY_REVISIONS, type Store } from './operations.ts';

const LEASE_MS = 24 * 3_600_000;

/**
 * Starts three replicas in this process, connected over TCP. Each operation goes through a client or through one of
 * the members, at random. The leader changes about every 500 operations, while watches are open.
 */
export async function startKontiki(random: SimulatedRandom): Promise<Store> {
  const members = (await freePorts(3)).map((port, at) => ({
    id: `n${at + 1}`,
    address: `127.0.0.1:${port}`,
  }));
  const nodes = await Promise.all(
    members.map(({ id, address }) =>
      RaftNode.open({
        id,
        bootstrap: { members },
        storage: memoryStorage(),
        transport: tcpTransport({ listen: address }),
        serveClients: true,
        // A pause of this process must not cause an election, which could drop the write of a member.
        raft: { electionTimeoutMinMs: 5000, electionTimeoutMaxMs: 7000 },
        ...coordination({ historyRevisions: HISTORY_REVISIONS }),
      }),
    ),
  );
  await Promise.all(nodes.map((node) => node.waitForLeader({ timeoutMs: 60_000 })));
  const client = connect<CoordinationCommand>({ members });
  const coordinators = [client, ...nodes].map((target) => new Coordinator<string>(target));
  const calls = callsOf(
    () => coordinators[random.chance(500) ? 0 : random.integer(1, 4)] as Coordinator<string>,
  );
  return {
    name: 'Kontiki',
    async run(operation) {
      if (random.chance(2)) {
        await nodes.find((node) => node.status().role === 'leader')?.transferLeadership();
        // A member that still forwards to the former leader could not tell the outcome of its next write.
        await Promise.all(coordinators.map((coordinator) => coordinator.status()));
      }
      try {
        return await call(calls, operation);
      } catch (error) {
        if (error instanceof Compacted) return { refused: 'compacted' };
        if (error instanceof CoordinationRefused) return { refused: error.reason };
        throw error;
      }
    },
    async close() {
      await Promise.all(coordinators.map((coordinator) => coordinator.close()));
      await client.close();
      await Promise.all(nodes.map((node) => node.close()));
    },
  };
}

function callsOf(any: () => Coordinator<string>): Calls {
  const watches = new Map<number, Watch<string>>();
  let next: RangeOptions | null = null;
  const pageOf = ({ next: options, ...page }: Page<string>): object => {
    next = options;
    return { ...page, hasMore: next !== null };
  };
  return {
    get: async ({ key, revision }) => ({ entry: await any().kv.get(key, { revision }) }),
    range: async ({ keys, limit, revision }) => pageOf(await any().kv.range({ ...keys, limit, revision })),
    'next-page': async () => pageOf(await any().kv.range(next ?? {})),
    put: ({ key, value, lease, ifRevision, previous }) =>
      any().kv.put(key, value, { lease, previous, ...(ifRevision === undefined ? {} : { ifRevision }) }),
    delete: ({ keys, previous }) => any().kv.delete(keys, { previous }),
    transaction: ({ compare = [], success, failure }) => any().kv.transaction({ compare, success, failure }),
    grant: async () => ({ lease: (await any().leases.grant({ ttlMs: LEASE_MS, keepAlive: false })).id }),
    async revoke({ lease }) {
      const { revision, revoked } = await any().leases.revoke(lease);
      return revoked ? { revision } : { refused: 'lease-not-found' };
    },
    'lease-keys': async ({ lease }) => ({ keys: (await any().leases.get(lease))?.keys ?? null }),
    async watch({ watch, keys, fromRevision }) {
      const opened = any().kv.watch({ ...keys, fromRevision });
      await opened.ready();
      watches.set(watch, opened);
      return {};
    },
    async 'read-watch'({ watch, revision }) {
      const revisions: WatchedRevision<string>[] = [];
      for await (const item of (watches.get(watch) as Watch<string>).revisions()) {
        revisions.push(item);
        if (item.revision >= revision) break;
      }
      watches.delete(watch);
      return { revisions };
    },
  };
}
