import type { Lease } from '../../../../../src/coordination/index.ts';
import type { Participant } from '../participant.ts';
import { Difference, Episode, LINEARIZABLE } from './episode.ts';
import { LockQueue } from './lock-queue.ts';
import { deleteOpenRange, listRange } from './open-ranges.ts';
import { get, listAll, mirror, range, watch } from './reads.ts';
import { select } from './store-model.ts';
import { burst, put, remove, transaction, update, writeLarge } from './writes.ts';

type Call = (episode: Episode, lock: LockQueue) => Promise<unknown>;

const requestLock: Call = async (episode, lock) => lock.request(await liveLease(episode));

const calls: readonly Call[] = [
  ...[put, put, remove, update, transaction, transaction, transaction],
  ...[get, range, listAll, watch, mirror, readLease, revokeLease, requestLock, requestLock],
  ...[listRange, listRange, deleteOpenRange],
  (episode) => burst(episode),
  async (episode) => (await liveLease(episode)).renew(),
  async (episode, lock) => lock.requestIfAvailable(await liveLease(episode)),
  (_, lock) => lock.endOne(),
  (_, lock) => lock.proclaim(),
];

const LARGE_PER_MILLE = 40;

/** Runs one episode after another until the participant leaves. */
export function useModel(participant: Participant): Promise<void> {
  return participant.repeat(100, async () => {
    const episode = new Episode(participant);
    const lock = new LockQueue(episode);
    try {
      await makeCalls(episode, lock);
    } catch (error) {
      if (!(error instanceof Difference)) throw error;
      if (!(await hasLostLease(episode))) participant.record({ kind: 'compared', difference: error.message });
    } finally {
      lock.close();
      for (const lease of episode.leases.values()) void participant.attempt(() => lease.revoke());
      await participant.attempt(() => episode.coordinator.kv.delete({ prefix: episode.name }));
    }
  });
}

/** Each episode uses only some kinds of call, so that those follow each other closely. */
async function makeCalls(episode: Episode, lock: LockQueue): Promise<void> {
  const { participant } = episode;
  const enabled = [put, ...calls.filter(() => participant.chance(600))];
  while (!participant.isLeaving) {
    const isLarge = participant.spec.model?.large && participant.chance(LARGE_PER_MILLE);
    await (isLarge ? writeLarge(episode) : participant.pick(enabled)(episode, lock));
    await participant.thread.sleep(participant.pick([1, 1, 20, 80]));
  }
  await listAll(episode);
}

/** The model has no time, so an expiry explains any difference. The checker `lease-expiry` judges the expiry. */
async function hasLostLease({ leases, coordinator }: Episode): Promise<boolean> {
  for (const lease of leases.values())
    if (lease.signal.aborted || (await coordinator.leases.remainingMs(lease)) === null) return true;
  return false;
}

async function liveLease({ participant, coordinator, leases, allLeaseIds }: Episode): Promise<Lease> {
  if (leases.size >= participant.integer(1, 4)) return participant.pick([...leases.values()]);
  const lease = await coordinator.leases.grant();
  leases.set(lease.id, lease);
  allLeaseIds.push(lease.id);
  return lease;
}

async function readLease(episode: Episode): Promise<void> {
  const { coordinator, participant, leases } = episode;
  const { ttlMs } = participant.spec;
  const id = episode.anyLease() ?? (await liveLease(episode)).id;
  const keys = select(episode.entries, {}).flatMap(({ key, lease }) => (lease === id ? key : []));
  episode.expect(
    ['leases.get', id],
    await coordinator.leases.get(id, LINEARIZABLE),
    leases.has(id) ? { ttlMs, keys } : null,
  );
  const remainingMs = await coordinator.leases.remainingMs(id);
  episode.expect(
    ['leases.remainingMs', id, remainingMs],
    remainingMs && remainingMs <= ttlMs,
    leases.has(id) || null,
  );
}

async function revokeLease(episode: Episode, lock: LockQueue): Promise<void> {
  const id = episode.anyLease();
  if (id === null) return;
  const { revision, revoked } = await episode.coordinator.leases.revoke(id);
  episode.expect(['leases.revoke', id], revoked, episode.leases.has(id));
  episode.leases.delete(id);
  episode.advance(
    revision,
    episode.entries.filter(({ lease }) => lease !== id),
  );
  await lock.onRevoked(id);
}
