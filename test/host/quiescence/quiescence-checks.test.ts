import { expect, it } from 'vitest';
import { QuiescenceCoordinator } from '../../../src/host/quiescence-coordinator.ts';
import { plainHeartbeatBody } from './heartbeat-body.ts';

/**
 * Sets up two quiescent groups that follow the host `leader`, and that tolerate missing heartbeats for 5 and
 * 20 ticks.
 */
function quiescentGroups() {
  let onTimer = () => {};
  const clock = { setTimer: (_ms: number, callback: () => void) => (onTimer = callback) };
  const replicaOf = (electionTimeoutMinMs: number) => ({
    heartbeatIntervalMs: 100,
    electionTimeoutMinMs,
    checks: 0,
    isQuiescent: false,
    notifyWoken: () => {},
    get rests() {
      this.checks += 1;
      return this.isQuiescent;
    },
    onStirred(callback: () => void) {
      this.notifyWoken = callback;
    },
    offer: () => null,
    rest: () => {},
    restUnder() {
      this.isQuiescent = true;
      return true;
    },
    wake() {
      this.isQuiescent = false;
    },
  });
  const groups = { hasty: replicaOf(500), patient: replicaOf(2000) };
  const replicas = new Map(Object.entries(groups));
  const coordinator = new QuiescenceCoordinator(clock as never, () => {});
  for (const [group, replica] of replicas) coordinator.watch(group, replica);
  let sequence = 0;
  const ticks = (count: number, led: string[] | null = [...replicas.keys()]) => {
    const body = plainHeartbeatBody({
      led: new Map(led?.map((group) => [group, { term: 1, index: 1 }])),
      followed: new Map(),
    });
    for (let tick = 0; tick < count; tick += 1) {
      const from = { id: 'leader', incarnation: '0'.repeat(16), boot: 1 };
      if (led !== null) coordinator.onHeartbeat(from, { kind: 'HostWord', sequence: ++sequence, body });
      onTimer();
    }
    return [groups.hasty.isQuiescent, groups.patient.isQuiescent];
  };
  ticks(2);
  for (const replica of replicas.values()) replica.checks = 0;
  return { ...groups, ticks, coordinator, replicaOf };
}

it('a host does not poll an idle (quiescent) group until the group signals activity', () => {
  const { hasty, patient, ticks } = quiescentGroups();
  ticks(100);
  expect([hasty.checks, patient.checks]).toEqual([0, 0]);
  hasty.notifyWoken();
  ticks(1);
  expect([hasty.checks > 0, patient.checks]).toEqual([true, 0]);
});

it('a group that opens later becomes quiescent without having signalled activity', () => {
  const { coordinator, replicaOf, ticks } = quiescentGroups();
  const late = replicaOf(500);
  coordinator.watch('late', late);
  ticks(1, ['hasty', 'patient', 'late']);
  expect(late.isQuiescent).toBe(true);
});

it("an idle (quiescent) group wakes as soon as a heartbeat from its peer's host no longer lists it", () => {
  expect(quiescentGroups().ticks(1, ['hasty'])).toEqual([true, false]);
});

it('each quiescent group wakes exactly when its own timeout for missing host heartbeats expires', () => {
  const { ticks } = quiescentGroups();
  expect(ticks(4, null)).toEqual([true, true]);
  expect(ticks(1, null)).toEqual([false, true]);
  expect(ticks(14, null)).toEqual([false, true]);
  expect(ticks(1, null)).toEqual([false, false]);
});

it('a quiescent leader wakes when a member that was away connects, but not when a present one does', () => {
  const { coordinator, replicaOf, ticks } = quiescentGroups();
  const still = { term: 1, index: 1 };
  const led = Object.assign(replicaOf(500), {
    offer: () => ({ still, members: ['present'] }),
    rest() {
      this.isQuiescent = true;
    },
  });
  coordinator.watch('led', led);
  const body = plainHeartbeatBody({ led: new Map(), followed: new Map([['led', still]]) });
  for (let sequence = 1; sequence < 15; sequence += 1) {
    const from = { id: 'present', incarnation: '0'.repeat(16), boot: 1 };
    coordinator.onHeartbeat(from, { kind: 'HostWord', sequence, body });
    ticks(1);
  }
  coordinator.onConnected('present', ['led', 'hasty']);
  expect(led.isQuiescent).toBe(true);
  coordinator.onConnected('away', ['led', 'hasty']);
  expect(led.isQuiescent).toBe(false);
  expect(ticks(1)).toEqual([true, true]);
});
