import { expect, it } from 'vitest';
import { encodeWord } from '../../src/host/host-word.ts';
import { Silence } from '../../src/host/silence.ts';

/**
 * Sets up two quiescent groups that follow the host `leader`, and that tolerate missing heartbeats for 5 and
 * 20 ticks.
 */
function resting() {
  let onTimer = () => {};
  const clock = { setTimer: (_ms: number, callback: () => void) => (onTimer = callback) };
  const replicaOf = (electionTimeoutMinMs: number) => ({
    heartbeatIntervalMs: 100,
    electionTimeoutMinMs,
    looks: 0,
    isAtRest: false,
    stir: () => {},
    get rests() {
      this.looks += 1;
      return this.isAtRest;
    },
    onStirred(callback: () => void) {
      this.stir = callback;
    },
    offer: () => null,
    rest: () => {},
    restUnder() {
      this.isAtRest = true;
      return true;
    },
    wake() {
      this.isAtRest = false;
    },
  });
  const groups = { hasty: replicaOf(500), patient: replicaOf(2000) };
  const replicas = new Map(Object.entries(groups));
  const silence = new Silence(clock as never, { replicas: () => replicas, send: () => {} });
  for (const group of replicas.keys()) silence.watch(group);
  let sequence = 0;
  const ticks = (count: number, led: string[] | null = [...replicas.keys()]) => {
    const body = encodeWord({
      led: new Map(led?.map((group) => [group, { term: 1, index: 1 }])),
      followed: new Map(),
    });
    for (let tick = 0; tick < count; tick += 1) {
      const from = { id: 'leader', incarnation: '0'.repeat(16), boot: 1 };
      if (led !== null) silence.hear(from, { kind: 'HostWord', sequence: ++sequence, body });
      onTimer();
    }
    return [groups.hasty.isAtRest, groups.patient.isAtRest];
  };
  ticks(2);
  for (const replica of replicas.values()) replica.looks = 0;
  return { ...groups, ticks };
}

it('a quiescent group is not checked until it signals activity', () => {
  const { hasty, patient, ticks } = resting();
  ticks(100);
  expect([hasty.looks, patient.looks]).toEqual([0, 0]);
  hasty.stir();
  ticks(1);
  expect([hasty.looks > 0, patient.looks]).toEqual([true, 0]);
});

it('a quiescent group wakes at the first host heartbeat that does not list it', () => {
  expect(resting().ticks(1, ['hasty'])).toEqual([true, false]);
});

it('each quiescent group wakes exactly when its own timeout for missing host heartbeats expires', () => {
  const { ticks } = resting();
  expect(ticks(4, null)).toEqual([true, true]);
  expect(ticks(1, null)).toEqual([false, true]);
  expect(ticks(14, null)).toEqual([false, true]);
  expect(ticks(1, null)).toEqual([false, false]);
});
