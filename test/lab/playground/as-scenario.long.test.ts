import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { asScenario } from '../../../lab/reports/playground/as-scenario.ts';
import { decodeLink } from '../../../lab/reports/playground/permalink.ts';
import { Run } from '../../../lab/reports/playground/run.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import { runs } from '../../runs.ts';
import { action } from './actions.ts';

function started(replicas: number, seed = 1): Run {
  const run = new Run({ seed, replicas });
  run.advanceTo(2000);
  return run;
}

/** Runs the exported file, with little load. Returns the result, and the faults as they began. */
async function exported(run: Run) {
  const text = asScenario(run).replace(
    'clients: 5, operations-per-second: 20',
    'clients: 1, operations-per-second: 2',
  );
  const faults = [];
  const onInjection = (one) => faults.push(one);
  return { text, faults, ...(await runScenario(parseScenario(text), { seed: 1, onInjection })) };
}

/** Returns the replicas that are down and the links that are cut, after each change of them in a scenario's run. */
function statesOfScenario(faults): string[] {
  const active = new Map<number, string[]>();
  const stateAt = new Map<number, string>();
  for (const { what, line, atMs, healedAtMs } of faults) {
    const [, crashed] = /^crash: (.*)/.exec(what) ?? [];
    const [, on, from] = /^partition: (.*) cut off from (.*)/.exec(what) ?? [];
    const links = on?.split(', ').flatMap((a) => from.split(', ').map((b) => [a, b].sort().join('-')));
    active.set(line, healedAtMs === null ? (links ?? (crashed ? [crashed] : [])) : []);
    stateAt.set(healedAtMs ?? atMs, [...active.values()].flat().sort().join(' '));
  }
  return withoutRepeats(['', ...stateAt.values()]);
}

const stateOf = ({ world }: Run): string =>
  [...world.replicas.filter(({ core }) => core === null).map(({ id }) => id), ...world.network.cuts]
    .sort()
    .join(' ');
const withoutRepeats = (states: string[]): string[] => states.filter((one, at) => one !== states[at - 1]);

it.each([0, 1])(
  'the export of a follower that is crashed and removed crashes that follower (%i)',
  async (at) => {
    const run = started(3);
    const { id } = run.world.replicas.filter((one) => one !== run.world.leader)[at];
    run.act({ kind: 'crash', id });
    run.act({ kind: 'remove', id });
    const { verdict, injections } = await exported(run);
    expect(injections.map(({ what }) => what).slice(-2)).toEqual([
      `crash: ${id}`,
      `membership: remove ${id}`,
    ]);
    expect(verdict).toBe('passed');
  },
);

it('the export of a split of two from three cuts those six links', async () => {
  const run = started(5);
  for (const a of ['n1', 'n2']) for (const b of ['n3', 'n4', 'n5']) run.act({ kind: 'cut', between: [a, b] });
  const { verdict, faults } = await exported(run);
  expect(statesOfScenario(faults).slice(-2)).toEqual(['n1-n3 n1-n4 n1-n5 n2-n3 n2-n4 n2-n5', '']);
  expect(verdict).toBe('passed');
});

it.each([1, 2, 3, 4])(
  'the faults of two leaders in the playground strike leaders in the export (seed %i)',
  async (seed) => {
    const run = started(5, seed);
    run.act({ kind: 'crash', id: run.world.leader.id });
    run.advanceTo(5000);
    run.act({ kind: 'cut-off', id: run.world.leader.id });
    const { injections, leaders } = await exported(run);
    const struck = injections.filter(({ what }) => !what.startsWith('hand-over'));
    expect(struck).toHaveLength(2);
    for (const { on, atMs } of struck)
      expect([leaders.findLast((one) => one.atMs < atMs).replica]).toEqual(on);
  },
);

it('the export of a membership change that a fault holds up passes', async () => {
  const run = started(3);
  const [one, other] = run.world.replicas.filter((replica) => replica !== run.world.leader);
  run.act({ kind: 'crash', id: one.id });
  run.act({ kind: 'remove', id: other.id });
  run.advanceTo(2200);
  run.act({ kind: 'restart', id: one.id });
  run.advanceTo(4000);
  run.act({ kind: 'crash', id: other.id });
  run.act({ kind: 'cut-off', id: one.id });
  const { verdict, text } = await exported(run);
  expect(text).toContain('# Left out: crashes of removed replicas');
  expect(verdict).toBe('passed');
});

it('the export leaves out a removal that the leader gave up', () => {
  const run = started(3);
  const [one, other] = run.world.replicas.filter((replica) => replica !== run.world.leader);
  run.act({ kind: 'crash', id: one.id });
  run.act({ kind: 'remove', id: other.id });
  run.advanceTo(20_000);
  expect(
    run.world.leader.entries.findLast(({ kind }) => kind === 'configuration').configuration.voters,
  ).toHaveLength(3);
  expect(asScenario(run)).not.toContain('remove');
});

it('the export of faults before the first election passes', async () => {
  const run = new Run({ seed: 0, replicas: 3 });
  for (const id of ['n1', 'n2']) run.act({ kind: 'crash', id });
  expect((await exported(run)).verdict).toBe('passed');
});

it('the export leaves out a removal that was lost with an isolated leader', async () => {
  const run = decodeLink(
    '3.49_cut-off-n1.79.2083_remove-n2.80.2083_reconnect-n1.151.4683_crash-n2.237.6299_at.302.8466',
  );
  const { text, injections } = await exported(run);
  expect(text).toContain('# Left out: membership changes');
  expect(injections.map(({ what }) => what).filter((what) => !what.startsWith('hand-over'))).toEqual([
    'partition: n1 cut off from n2, n3',
    'crash: n2',
  ]);
});

it.each([1, 2, 3, 4, 5, 6])(
  'the export has no step without effect, whichever replica its run elects (seed %i)',
  async (seed) => {
    const run = started(3, seed);
    run.act({ kind: 'crash', id: run.world.leader.id });
    expect((await exported(run)).withoutEffect ?? []).toEqual([]);
  },
);

function votersAfter(injections, replicas: number): Set<string> {
  const voters = new Set(Array.from({ length: replicas }, (_, at) => `n${at + 1}`));
  for (const { what, on } of injections)
    if (what.startsWith('membership')) voters[what.includes('add') ? 'add' : 'delete'](on[0]);
  return voters;
}

const timed = (actions) =>
  fc.array(fc.tuple(actions, fc.constantFrom(0, 100, 1500)), { minLength: 4, maxLength: 14 });

it('in the export of drawn actions, the same replicas go down and the same links are cut, in the same order', async () => {
  const faults = action.filter(({ kind }) =>
    /^(crash|restart|cut|mend|cut-off|reconnect|hand-over)$/.test(kind),
  );
  await fc.assert(
    fc.property(fc.nat(1000), fc.constantFrom(3, 5, 7), timed(faults), async (seed, replicas, actions) => {
      const run = new Run({ seed, replicas });
      const states = [''];
      for (const [what, waitMs] of actions) {
        run.advanceTo(run.moment.atMs + waitMs);
        run.act(what);
        states.push(stateOf(run));
      }
      const { text, faults, violation } = await exported(run);
      expect(violation, text).toBeNull();
      fc.pre(!text.includes('# Left out: cuts'));
      expect(statesOfScenario(faults), text).toEqual(withoutRepeats([...states, '']));
    }),
    { numRuns: runs(15) },
  );
});

it('the export of drawn actions ends with the voters of the playground, and each of its transfers takes effect', async () => {
  await fc.assert(
    fc.property(fc.nat(1000), fc.constantFrom(3, 5), timed(action), async (seed, replicas, actions) => {
      const run = started(replicas, seed);
      for (const [what, waitMs] of actions) {
        run.advanceTo(run.moment.atMs + waitMs);
        run.act(what);
      }
      // Repair everything, so that each pending change ends.
      for (const { id } of run.world.replicas)
        for (const kind of ['restart', 'reconnect'] as const) run.act({ kind, id });
      run.advanceTo(run.moment.atMs + 6000);
      const { text, verdict, injections, withoutEffect = [] } = await exported(run);
      expect(verdict, text).not.toBe('violated');
      expect(
        withoutEffect.filter(({ what }) => /^(hand-over|membership)/.test(what)),
        text,
      ).toEqual([]);
      const { configuration } = run.world.leader.entries.findLast(({ kind }) => kind === 'configuration');
      expect(votersAfter(injections, replicas), text).toEqual(
        new Set(configuration.voters.map(({ id }) => id)),
      );
    }),
    { numRuns: runs(15) },
  );
});
