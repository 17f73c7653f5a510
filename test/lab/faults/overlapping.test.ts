import { expect, it } from 'vitest';
import type { Fault } from '../../../lab/model/scenario/scenario.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { injectFault } from '../../../lab/worlds/faults/fault.ts';
import { CheckedCluster } from '../../../lab/worlds/world/simulated/checked-cluster.ts';

const scenario = parseScenario({ text: 'duration: 1m', file: 'overlapping.yaml' });
const on = { kind: 'ids', ids: ['n2'] } as const;

/** Starts a cluster of three, and returns a function that injects a fault into n2. */
async function begin() {
  const checked = new CheckedCluster({ scenario, seed: 3 });
  const { cluster, simulation } = checked;
  cluster.start();
  await checked.runUntil(5_000, () => cluster.leader() !== null);
  const random = simulation.random.stream('test');
  const machine = cluster.machine('n2');
  return {
    checked,
    machine,
    inject: (fault: Exclude<Fault, { kind: 'membership' }>) =>
      injectFault(fault, { on: ['n2'], from: null }, cluster, random).heal,
    pass: (ms: number) => checked.runUntil(checked.nowMs + ms, () => false),
  };
}

it.each<[string, Exclude<Fault, { kind: 'membership' }>]>([
  ['crash', { kind: 'crash', on, power: true }],
  ['close', { kind: 'close', on }],
  ['wipe', { kind: 'wipe', on }],
  ['pause', { kind: 'pause', on }],
])(
  'the end of a short %s fault does not restart a replica that a longer crash fault still keeps down',
  async (_name, brief) => {
    const { checked, machine, inject, pass } = await begin();
    const endLong = inject({ kind: 'crash', on, power: false });
    const endBrief = inject(brief);
    endBrief();
    await pass(100);
    expect(machine.running).toBe(false);
    endLong();
    await pass(100);
    expect(machine.running).toBe(true);
    expect(checked.violation).toBeNull();
  },
);

it('a replica that crashes during a graceful close stays down until the `crash` fault ends, even if the `close` fault ends first', async () => {
  const { machine, inject, pass } = await begin();
  const endClose = inject({ kind: 'close', on });
  const endCrash = inject({ kind: 'crash', on, power: false });
  endClose();
  await pass(20_000);
  expect(machine.running).toBe(false);
  endCrash();
  await pass(100);
  expect(machine.running).toBe(true);
});

it('a replica that is shut down by two overlapping `close` faults restarts after both have ended', async () => {
  const { machine, inject, pass } = await begin();
  const endFirst = inject({ kind: 'close', on });
  const endSecond = inject({ kind: 'close', on });
  endFirst();
  endSecond();
  await pass(20_000);
  expect(machine.running).toBe(true);
});

it('ending one of two overlapping pauses leaves the process paused, and ending an old pause does not resume a restarted process', async () => {
  const { machine, inject, pass } = await begin();
  const endLong = inject({ kind: 'pause', on });
  inject({ kind: 'pause', on })();
  await pass(100);
  expect(machine.running).toBe(false);
  inject({ kind: 'crash', on, power: false })();
  await pass(100);
  expect(machine.running).toBe(true);
  const endNext = inject({ kind: 'pause', on });
  endLong();
  await pass(100);
  expect(machine.running).toBe(false);
  endNext();
  expect(machine.running).toBe(true);
});

it('when the later of two overlapping clock faults ends, the rate of the earlier one applies again, and a clock jump does not change the rate', async () => {
  const { machine, inject } = await begin();
  const endLong = inject({ kind: 'clock', on, offsetMs: 0, ratePerMille: 2000 });
  const endBrief = inject({ kind: 'clock', on, offsetMs: 0, ratePerMille: 500 });
  expect(machine.clock.ratePerMille).toBe(500);
  endBrief();
  expect(machine.clock.ratePerMille).toBe(2000);
  inject({ kind: 'clock', on, offsetMs: 300, ratePerMille: 1000 })();
  expect(machine.clock.ratePerMille).toBe(2000);
  endLong();
  expect(machine.clock.ratePerMille).toBe(1000);
});

it('a step of the date leaves the monotonic clock alone, and is undone when the fault ends', async () => {
  const { machine, inject } = await begin();
  const { wallMs, localUs } = machine.clock;
  const { timeline } = parseScenario('duration: 9s\ntimeline: [{at: 1s, clock: {on: n2, date: -365d}}]');
  const end = inject(timeline[0].fault as Extract<Fault, { kind: 'clock' }>);
  expect([machine.clock.wallMs, machine.clock.localUs]).toEqual([wallMs - 365 * 86_400_000, localUs]);
  end();
  expect([machine.clock.wallMs, machine.clock.localUs]).toEqual([wallMs, localUs]);
});
