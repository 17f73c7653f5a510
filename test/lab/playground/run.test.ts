import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { asScenario } from '../../../lab/reports/playground/as-scenario.ts';
import { explain, traceOf } from '../../../lab/reports/playground/explain.ts';
import { decodeLink, encodeLink } from '../../../lab/reports/playground/permalink.ts';
import { Run } from '../../../lab/reports/playground/run.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { checkInvariants } from '../../../src/raft/invariants.ts';
import { runs } from '../../runs.ts';
import { action } from './actions.ts';

/** Serializes the complete state of a run's world. */
function stateOf({ world }: Run): string {
  return JSON.stringify(
    [world.now, world.replicas.map(({ core, entries }) => [core?.state, entries]), world.network.inFlight],
    (_key, value: unknown) => (value instanceof Uint8Array ? [...value] : value),
  );
}

function runWithFaults(): Run {
  const run = new Run({ seed: 7, replicas: 5 });
  const leader = (): string => run.world.leader?.id ?? '';
  run.advanceTo(1_200);
  run.act({ kind: 'propose', to: leader() });
  run.advanceTo(1_333);
  run.act({ kind: 'crash', id: leader() });
  const crashed = run.world.replicas.find(({ core }) => core === null)?.id ?? '';
  run.advanceTo(3_000);
  run.act({ kind: 'cut-off', id: leader() });
  run.act({ kind: 'restart', id: crashed });
  run.advanceTo(5_000);
  for (const { id } of run.world.replicas) run.act({ kind: 'reconnect', id });
  run.act({ kind: 'add', id: 'n6' });
  run.advanceTo(6_000);
  return run;
}

it('rewinding a playground run to an earlier step reproduces the cluster state at that step', () => {
  const run = runWithFaults();
  const last = 300;
  run.goTo(0);
  const seen = [stateOf(run)];
  while (run.moment.steps < last) {
    run.step();
    seen.push(stateOf(run));
  }
  for (let steps = last; steps > 0; steps -= 97) {
    run.goTo(steps);
    expect(stateOf(run)).toBe(seen[steps]);
  }
});

it('a user action after rewinding the playground starts a new branch of the run, and `act()` returns the actions of the old branch', () => {
  const run = runWithFaults();
  const { steps } = run.moment;
  const actions = run.actions;
  const [first] = actions;
  run.goTo((first?.after ?? 0) + 1);
  expect(run.hasFuture).toBe(true);
  const abandoned = run.act({ kind: 'cut-off', id: 'n1' });
  expect(abandoned).toEqual(actions);
  expect(run.actions).toHaveLength(2);
  expect(run.hasFuture).toBe(false);
  const old = new Run(run.setup, abandoned ?? []);
  old.goTo(steps);
  expect(old.world.replicas).toHaveLength(6);
});

it('a user action after rewinding the playground starts a new branch of the run, even if the rewound steps had no user actions', () => {
  const run = new Run({ seed: 1, replicas: 3 });
  run.advanceTo(1_000);
  expect(run.act({ kind: 'propose', to: 'n1' })).toBeNull();
  run.advanceTo(2_000);
  run.goTo(run.moment.steps - 5);
  expect(run.act({ kind: 'crash', id: 'n1' })).toHaveLength(1);
});

it('a shared playground URL reproduces the exact state of the run that it was made from', () => {
  const run = runWithFaults();
  const link = encodeLink(run.setup, run.actions, run.moment);
  expect(link).toMatch(/^5\.7_propose-n\d\.\d+\.1200_crash-n\d\.\d+\.1333_.*_at\.\d+\.6000$/);
  const linked = decodeLink(link);
  expect(linked === null ? null : stateOf(linked)).toBe(stateOf(run));
});

it.each([
  '',
  '5',
  '9.1_at.0.0',
  '5.1_at.0.0_at.0.0',
  '5.1_crash-n8.1.1_at.0.0',
  '5.1_melt-n1.1.1_at.2.2',
  '5.1_crash-n1',
])('an invalid playground URL fragment decodes to null: %j', (link) => {
  expect(decodeLink(link)).toBeNull();
});

it('any sequence of playground actions can be explained, encoded as a URL, rewound and exported as a scenario', async () => {
  const timedActions = fc.array(fc.tuple(action, fc.integer({ min: 0, max: 900 })), { maxLength: 25 });
  await fc.assert(
    fc.property(
      fc.integer({ min: 0, max: 1_000 }),
      fc.integer({ min: 3, max: 7 }),
      timedActions,
      (seed, replicas, timedActions) => {
        const run = new Run({ seed, replicas });
        for (const [what, waitMs] of timedActions) {
          run.advanceTo(run.moment.atMs + waitMs);
          run.act(what);
          for (const { core } of run.world.replicas)
            expect(core === null ? [] : checkInvariants(core.state)).toEqual([]);
        }
        for (const step of run.world.steps) {
          expect(explain(step).summary).not.toMatch(/undefined|null/);
          traceOf(step);
        }
        const state = stateOf(run);
        const linked = decodeLink(encodeLink(run.setup, run.actions, run.moment));
        expect(linked === null ? null : stateOf(linked)).toBe(state);
        const { steps, atMs } = run.moment;
        run.goTo(steps >> 1);
        run.goTo(steps);
        run.advanceTo(atMs);
        expect(stateOf(run)).toBe(state);
        const text = asScenario(run);
        parseScenario({ text, file: 'playground' });
      },
    ),
    { numRuns: runs(30) },
  );
});
