import type { HoldOptions, Lease, Lock } from '../../../../src/coordination/index.ts';
import { type Participant, WITHDRAWN } from './participant.ts';
import { ELECTION, LOCKS } from './records.ts';

/** The interval at which a holder uses the fenced resource. */
const USE_INTERVAL_MS = 20;

/** Takes locks and campaigns until the participant leaves. */
export async function useLocks(participant: Participant): Promise<void> {
  const { coordinator, thread } = participant;
  // The coordinator revokes an idle automatic lease, which would hide a request that was never released.
  const lease = participant.chance(600)
    ? await participant.attempt(() => coordinator.leases.grant())
    : undefined;
  await participant.repeat(500, () => {
    // Several requests at once make a queue with both kinds of waiters.
    const name = participant.pick(LOCKS);
    const holds = Array.from(
      { length: participant.bursts?.locks.take() ?? participant.pick([1, 1, 1, 4]) },
      () =>
        participant.attempt(() => holdOnce(participant, name, lease?.remainingMs === 0 ? undefined : lease)),
    );
    return Promise.all(holds);
  });
  if (lease === undefined) return;
  while (
    !lease.signal.aborted &&
    (await participant.attempt(() => hasRequests(participant, lease))) !== false
  )
    await thread.sleep(100);
}

async function hasRequests({ coordinator }: Participant, lease: Lease): Promise<boolean> {
  for (const name of LOCKS) {
    const { held, pending } = await coordinator.locks.query(name, { consistency: 'linearizable' });
    if ([...held, ...pending].some((request) => request.lease === lease.id)) return true;
  }
  return false;
}

async function holdOnce(participant: Participant, name: string, lease: Lease | undefined): Promise<void> {
  const { coordinator, thread } = participant;
  const withdrawal = new AbortController();
  const options: HoldOptions = { lease, signal: withdrawal.signal };
  if (participant.chance(300))
    thread.clock.setTimer(participant.pick([0, 2, 10, 50, 300]), () => withdrawal.abort(WITHDRAWN));
  participant.maybePause(60, participant.pick([0, 50]));
  if (name === ELECTION && participant.chance(700)) {
    const leadership = await coordinator.elections.campaign(name, participant.name, options);
    if (participant.chance(500)) void participant.attempt(() => leadership.proclaim(participant.newId()));
    await work(participant, { ...leadership, mode: 'exclusive' });
    await leadership.resign();
    return;
  }
  const mode = participant.chance(500) ? 'shared' : 'exclusive';
  await coordinator.locks.request(
    name,
    { ...options, mode, ifAvailable: participant.chance(150) },
    (lock) => lock && work(participant, lock),
  );
}

/** Uses the fenced resource for as long as the signal allows, and makes one write that the store fences. */
async function work(
  participant: Participant,
  { name, token, mode, signal }: Omit<Lock, 'lease'>,
): Promise<void> {
  const { coordinator, thread, spec } = participant;
  const by = participant.newId();
  participant.maybePause(60, 0);
  // Some holders stay until a fault takes their lease, or until they are paused past it.
  const uses = participant.chance(200) ? (2 * spec.ttlMs) / USE_INTERVAL_MS : participant.integer(1, 5);
  const bulk = { isOver: false };
  for (let writer = 0; writer < spec.bulkWriters; writer += 1) void writeInBulk(participant, bulk);
  for (let use = 0; use < uses && !signal.aborted && (use === 0 || !participant.isLeaving); use += 1) {
    participant.record({ kind: 'lock-used', by, name, token, isShared: mode === 'shared', use });
    await thread.sleep(USE_INTERVAL_MS);
  }
  bulk.isOver = true;
  // A holder that has lost its lock writes too, as one does that was paused after it checked its signal.
  if (participant.chance(signal.aborted ? 1000 : 300))
    void participant.attempt(() => coordinator.kv.put(`b/${name}`, by, { ifLock: { name, token } }));
}

/** Keeps one write pending, which fills small limits. The last one is still pending when the lock is released. */
async function writeInBulk(participant: Participant, bulk: { readonly isOver: boolean }): Promise<void> {
  const { coordinator, thread } = participant;
  while (!bulk.isOver && !participant.isLeaving) {
    const written = await participant.attempt(() => coordinator.kv.put('bulk', participant.newId()));
    if (written === undefined) await thread.sleep(USE_INTERVAL_MS);
  }
}
