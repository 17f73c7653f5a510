import { READING_PREFIX } from '../../coordination/jobs/job-readings.ts';
import { CoordinationMachine } from '../../coordination/machine/coordination-machine.ts';
import { State } from '../../coordination/machine/state.ts';
import type { CoordinationStatus } from '../../coordination/protocol.ts';
import { RaftNode } from '../../node/raft-node.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { StoragePlatform } from '../../storage/disk/storage-platform.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import { TIME_FORMAT } from '../../storage/library-format.ts';
import { memoryStorage } from '../../storage/memory.ts';
import type { InitialState } from '../../storage/offline/new-cluster.ts';
import { memoryNetwork } from '../../transport/memory.ts';
import { REPLAY_ID, writeForReplay } from './replay-log.ts';

/** The state of coordination after the last entry of a restored or recovered log. */
export interface Replayed {
  readonly lastIndex: Index;
  readonly lastToken: number;
  readonly revision: number;
  readonly restoreJump: number;
  /** The longest time to live of any lease, or 0 if there is none. */
  readonly ttlMaxMs: number;
  /** The same for the leases that hold or await a lock. A job's clock reading is a lock only in form, and does not count. */
  readonly lockTtlMaxMs: number;
  /** Whether the log may hold time records. */
  readonly isTimed: boolean;
}

/**
 * Applies the snapshot and the entries to a replica in memory. Only that gives the exact counters, because an entry may be
 * a retry, may be refused, or may end a lease.
 *
 * @throws RecoveryRefused (`unreadable`) if the data is not that of `kontiki/coordination`.
 */
export async function replayCoordination(
  state: InitialState,
  { clock, random }: StoragePlatform,
  signal: AbortSignal | undefined,
): Promise<Replayed> {
  const platform = { clock, random };
  const storage = memoryStorage({ random });
  const last = await writeForReplay(await storage.open({ id: REPLAY_ID }), state);
  const stateMachine = new CoordinationMachine({ platform, historyRevisions: 1 });
  const transport = memoryNetwork().transport(REPLAY_ID);
  const refuse = (cause: unknown): never => {
    signal?.throwIfAborted();
    throw new RecoveryRefused(
      'unreadable',
      `the group ${state.group} does not hold the keys and locks of a service: ${messageOf(cause)}`,
      { cause },
    );
  };
  await using node = await RaftNode.open({
    id: REPLAY_ID,
    group: state.group,
    storage,
    transport,
    stateMachine,
    platform,
  }).catch(refuse);
  // The read waits until the log has been replayed, and fails if the replica stops.
  await node.read(['revision'], { consistency: 'local', timeoutMs: 2 ** 30, signal }).catch(refuse);
  const { appliedIndex, versions } = node.status();
  if (appliedIndex !== last.index)
    throw new Error(`the replay ended at entry ${appliedIndex} of ${last.index}`);
  const { locks, keys, leases, settings } = await countersOf(stateMachine);
  const requests = [...locks.rows()].filter(([, , name]) => !name.startsWith(READING_PREFIX));
  return {
    lastIndex: last.index,
    lastToken: locks.lastToken,
    revision: keys.revision,
    restoreJump: settings.restoreJump,
    ttlMaxMs: leases.rows().reduce((longest, [, ttlMs]) => Math.max(longest, ttlMs), 0),
    lockTtlMaxMs: requests.reduce((longest, [id]) => Math.max(longest, leases.get(id)?.ttlMs ?? 0), 0),
    isTimed: versions.active.format >= TIME_FORMAT,
  };
}

/** No query reveals the last token, but a snapshot begins with all counters, settings, leases and lock requests. */
async function countersOf(machine: CoordinationMachine): Promise<State> {
  const { leases, lockRequests } = machine.query(['status']) as CoordinationStatus;
  const state = new State({ historyEvents: 1, historyBytes: 1 });
  async function* head(): AsyncGenerator<Uint8Array> {
    for (const chunk of machine.snapshot()) {
      yield chunk;
      if (state.leases.size === leases && state.locks.size === lockRequests) return;
    }
  }
  await state.load(head());
  return state;
}
