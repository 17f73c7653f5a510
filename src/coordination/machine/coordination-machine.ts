import {
  hooks,
  InvalidOptions,
  type SnapshotPolicy,
  type StateMachine,
  type StateMachineHooks,
  scalingSnapshotPolicy,
  type TimedMeta,
} from '../../index.ts';
import { checkOptions } from '../arguments.ts';
import {
  type Commands,
  type CoordinationCommand,
  type CoordinationQuery,
  type CoordinationSettings,
  DEFAULT_SETTINGS,
  KEY_STREAM,
  LIMITS,
  LOCK_STREAM,
  VERSION,
} from '../protocol.ts';
import { check, checkInteger, checkKey, checkList, checkValue, refuse } from './checks.ts';
import { answerOf } from './item.ts';
import type { HistoryLimits } from './key-store.ts';
import { State } from './state.ts';
import { putAlone, transact } from './transaction.ts';

/** The limits of the history that serves watches and reads at earlier revisions. */
export interface CoordinationOptions {
  /** The most revisions to keep. Default: 10,000. */
  readonly historyRevisions?: number | undefined;
  /** The most bytes of changed keys and values to keep. Default: 16 MiB. */
  readonly historyBytes?: number | undefined;
}

/**
 * Returns the options that make a node, or a group of a `RaftHost`, serve a `Coordinator`. Call it once for each, and
 * spread the result into its other options.
 *
 * @throws InvalidOptions
 */
export function coordination(options?: CoordinationOptions): {
  readonly stateMachine: CoordinationMachine;
  readonly snapshots: SnapshotPolicy;
} {
  return { stateMachine: new CoordinationMachine(options), snapshots: scalingSnapshotPolicy() };
}

/**
 * The state machine behind a `Coordinator`: keys, leases, locks and elections. `coordination()` creates one
 * together with its snapshot policy.
 */
export class CoordinationMachine
  implements StateMachine<CoordinationCommand, unknown, CoordinationQuery, unknown>
{
  readonly [hooks]: StateMachineHooks;
  readonly #history: HistoryLimits;
  #state: State;

  /** @throws InvalidOptions */
  constructor(options: CoordinationOptions = {}) {
    checkOptions(options, ['historyRevisions', 'historyBytes']);
    const { historyRevisions = 10_000, historyBytes = 16 * 1024 * 1024 } = options;
    const problems = Object.entries({ historyRevisions, historyBytes })
      .filter(([, value]) => !Number.isSafeInteger(value) || value < 1)
      .map(([name]) => `${name}: expected a positive integer`);
    if (problems.length > 0) throw new InvalidOptions(problems);
    this.#history = { historyEvents: historyRevisions, historyBytes };
    this.#state = new State(this.#history);
    this[hooks] = {
      versions: { min: 1, max: VERSION },
      digest: () => this.#state.digest(),
      events: { [KEY_STREAM]: this.#history, [LOCK_STREAM]: { historyEvents: 1000 } },
      timers: { fire: ({ name }, meta) => void this.#endLease(Number(name), meta) },
      clusterChanged: (meta) => {
        const { leases, locks, settings } = this.#state;
        this.#jump(settings.restoreJump);
        locks.clear(meta);
        for (const [id] of leases.rows()) this.#endLease(id, meta);
      },
    };
  }

  apply(command: CoordinationCommand, meta: TimedMeta): unknown {
    check(Array.isArray(command), 'a command of a Coordinator');
    const { keys, leases, settings } = this.#state;
    switch (command[0]) {
      case 'put':
        return putAlone(this.#state, meta, command[1], command[2], command[3]);
      case 'transaction':
        return transact(this.#state, meta, command[1], command[2], command[3]);
      case 'acquire':
        return this.#acquire(command, meta);
      case 'release':
        return this.#release(command, meta);
      case 'grant':
        checkInteger('ttlMs', command[1], LIMITS.ttlMinMs, LIMITS.ttlMaxMs);
        if (leases.size >= settings.leasesMax)
          refuse('too-many-leases', `there are already ${leases.size} leases (leasesMax)`);
        return leases.grant(command[1], meta);
      case 'renew':
        return checkedLeases(command[1]).filter((id) => !leases.renew(id, meta));
      case 'revoke': {
        const revoked = checkedLeases(command[1]).filter((id) => this.#endLease(id, meta));
        return [keys.revision, revoked.length];
      }
      case 'configure':
        this.#state.settings = changedSettings(settings, command[1]);
        return null;
      case 'jump':
        // Half of the safe integers stay available for writes and restores.
        checkInteger('jump', command[1], 1, Math.min(LIMITS.jump, 2 ** 52 - keys.revision));
        return this.#jump(command[1]);
      default:
        return refuse(
          'invalid',
          `version ${VERSION} of kontiki/coordination has no such command: upgrade the replicas before their clients`,
        );
    }
  }

  query(query: CoordinationQuery): unknown {
    const { keys, leases, locks, settings } = this.#state;
    switch (query[0]) {
      case 'get': {
        const item = keys.get(query[1]);
        return item === undefined ? null : answerOf(item);
      }
      case 'range': {
        const [, from, to, limit] = query;
        const at = query[4] || keys.revision;
        const isReadable = at >= keys.oldestRevision && at <= keys.revision;
        const page = isReadable ? keys.range(from, to, Math.min(limit, LIMITS.keys), LIMITS.bytes, at) : null;
        return [keys.revision, keys.oldestRevision, page && [page[0], page[1].map(answerOf)]];
      }
      case 'revision':
        return [keys.revision, keys.jumpedTo];
      case 'lease': {
        const lease = leases.get(query[1]);
        return lease === undefined ? null : [lease.ttlMs, keys.keysOfLease(lease.id)];
      }
      case 'grants':
        return leases.get(query[1]) === undefined ? null : [locks.sequence, locks.grantsOf(query[1])];
      case 'lock':
        return locks.queueOf(query[1]);
      case 'locks':
        return locks.page([query[1], query[2]], LIMITS.bytes);
      case 'leader':
        return [locks.sequence, locks.leaderOf(query[1])];
      case 'status': {
        const sizes = {
          keys: keys.size,
          storeBytes: keys.bytes,
          leases: leases.size,
          lockRequests: locks.size,
        };
        return { revision: keys.revision, ...sizes, settings: { ...settings } };
      }
      default:
        throw new TypeError('expected a query of a Coordinator');
    }
  }

  snapshot(): Iterable<Uint8Array> {
    return this.#state.snapshot();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const state = new State(this.#history);
    await state.load(chunks);
    this.#state = state;
  }

  #acquire(command: CommandOf<'acquire'>, meta: TimedMeta): ReturnType<Commands['acquire']> {
    const [, leaseId, epoch, id, name, isShared, ifAvailable, value] = command;
    const { leases, locks, settings } = this.#state;
    for (const number of [leaseId, epoch, id]) checkInteger('lock request', number);
    checkKey(name);
    check(isShared === false || (isShared === true && value === null), 'the mode of a lock request');
    if (value !== null) checkValue(value, LIMITS.candidateBytes);
    const lease = leases.require(leaseId, meta);
    if (epoch < lease.epoch) return 'stale-epoch';
    const existing = locks.tokenOf(leaseId, id);
    if (existing !== undefined) return existing || 'waiting';
    if (ifAvailable && !locks.isAvailable(name, isShared)) return 'unavailable';
    if (locks.size >= settings.lockRequestsMax)
      refuse('too-many-lock-requests', `there are already ${locks.size} lock requests (lockRequestsMax)`);
    return locks.add([leaseId, id, name, isShared, value, 0], meta) || 'waiting';
  }

  #release([, leaseId, epoch, id]: CommandOf<'release'>, meta: TimedMeta): null {
    for (const number of [leaseId, epoch, id]) checkInteger('lock request', number);
    const lease = this.#state.leases.get(leaseId);
    if (lease !== undefined) lease.epoch = Math.max(lease.epoch, epoch);
    this.#state.locks.release(leaseId, id, meta);
    return null;
  }

  /** Removes a lease with its keys, its locks and its waiting requests. Returns whether it existed. */
  #endLease(id: number, meta: TimedMeta): boolean {
    const { keys, leases, locks } = this.#state;
    if (!leases.delete(id, meta)) return false;
    for (const key of keys.keysOfLease(id)) keys.delete(key);
    keys.commit(meta);
    locks.releaseLease(id, meta);
    return true;
  }

  /** Skips the numbers that a cluster may have issued after the backup from which this one was created. */
  #jump(by: number): number {
    const { keys, leases, locks } = this.#state;
    keys.jump(by);
    leases.lastId += by;
    locks.lastToken += by;
    return keys.revision;
  }
}

type CommandOf<Name extends keyof Commands> = Extract<CoordinationCommand, readonly [Name, ...unknown[]]>;

function checkedLeases(ids: readonly number[]): readonly number[] {
  checkList('leases', ids, LIMITS.leasesPerCommand);
  for (const id of ids) checkInteger('lease', id);
  return ids;
}

function changedSettings(
  settings: CoordinationSettings,
  changes: Partial<CoordinationSettings>,
): CoordinationSettings {
  check(typeof changes === 'object' && changes !== null, 'an object of settings');
  const given = Object.entries(changes).filter(([, value]) => value !== undefined);
  for (const [name, value] of given) {
    check(Object.hasOwn(DEFAULT_SETTINGS, name), `one of ${Object.keys(DEFAULT_SETTINGS).join(', ')}`);
    checkInteger(name, value, 1, name === 'valueBytesMax' ? LIMITS.bytes : LIMITS.jump);
  }
  return { ...settings, ...Object.fromEntries(given) };
}
