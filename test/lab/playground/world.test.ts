import { expect, it } from 'vitest';
import { explain } from '../../../lab/reports/playground/explain.ts';
import { World } from '../../../lab/reports/playground/world.ts';
import { checkInvariants } from '../../../src/raft/invariants.ts';

/**
 * Steps the world until `condition` is true, checking the Raft invariants after each step. Throws after
 * `steps` steps.
 */
function until(world: World, condition: () => boolean, steps = 2_000): void {
  for (let step = 0; !condition(); step += 1) {
    if (step === steps) throw new Error('the condition did not become true within the step limit');
    world.step();
    for (const { core } of world.replicas)
      expect(core === null ? [] : checkInvariants(core.state)).toEqual([]);
  }
}

const lettersAt = (world: World, id: string): string =>
  (world.replica(id)?.entries ?? [])
    .flatMap((entry) => (entry.kind === 'command' ? [new TextDecoder().decode(entry.payload)] : []))
    .join('');

const leaderOf = (world: World): string => world.leader?.id ?? '';

it('a crashed leader is replaced, and committed entries survive', () => {
  const world = new World({ seed: 1, replicas: 5 });
  until(world, () => world.leader !== null);
  const first = leaderOf(world);
  world.act({ kind: 'propose', to: first });
  until(world, () => world.replicas.every(({ core }) => core?.state.commitIndex === 3));
  world.act({ kind: 'crash', id: first });
  until(world, () => world.leader !== null);
  const second = leaderOf(world);
  expect(second).not.toBe(first);
  expect(lettersAt(world, second)).toBe('a');
  world.act({ kind: 'propose', to: second });
  world.act({ kind: 'restart', id: first });
  until(world, () => world.replica(first)?.core?.state.commitIndex === world.leader?.entries.length);
  expect(lettersAt(world, first)).toBe('ab');
});

it('an isolated leader commits nothing, and truncates its uncommitted entries after reconnecting', () => {
  const world = new World({ seed: 2, replicas: 3 });
  until(world, () => (world.leader?.core?.state.commitIndex ?? 0) === 2);
  const old = leaderOf(world);
  world.act({ kind: 'cut-off', id: old });
  world.act({ kind: 'propose', to: old });
  until(world, () => world.leader !== null && leaderOf(world) !== old);
  world.act({ kind: 'propose', to: leaderOf(world) });
  expect(lettersAt(world, old)).toBe('a');
  world.act({ kind: 'reconnect', id: old });
  until(world, () => lettersAt(world, old) === 'b');
  expect(world.steps.map((step) => explain(step).summary)).toContain(`${old} truncates its log from entry 3`);
});

it('replicas can be added and removed, including the leader', () => {
  const world = new World({ seed: 3, replicas: 3 });
  until(world, () => (world.leader?.core?.state.commitIndex ?? 0) === 2);
  world.act({ kind: 'add', id: 'n4' });
  const votersAt = (): number =>
    world.leader?.core?.state.configurations.at(-1)?.configuration.voters.length ?? 0;
  until(world, () => votersAt() === 4 && world.leader?.core?.state.change === null);
  const leaving = leaderOf(world);
  world.act({ kind: 'remove', id: leaving });
  until(world, () => world.leader !== null && leaderOf(world) !== leaving && votersAt() === 3);
  expect(world.replica(leaving)?.core?.state.removed).toBe(true);
});

it('a playground user can drop a message, or hold it back until its term is out of date', () => {
  const world = new World({ seed: 4, replicas: 3 });
  until(world, () => world.network.inFlight.length > 0);
  const [first, second] = world.network.inFlight;
  world.act({ kind: 'drop', message: first?.id ?? expect.fail('no message is in flight') });
  expect(world.network.inFlight).not.toContain(first);
  world.act({ kind: 'hold', message: second?.id ?? 0 });
  until(world, () => world.leader !== null);
  expect(world.network.inFlight).toContain(second);
  world.act({ kind: 'release', message: second?.id ?? 0 });
  until(world, () => !world.network.inFlight.some((one) => one === second));
  const step = world.steps.at(-1);
  const explanation = explain(step ?? expect.fail('the world has no steps'));
  expect(explanation.summary).toBe('n3 refuses a pre-vote to n1');
  expect(explanation.rule).toBe('It is already in term 2 (paper 5.1)');
  expect(explanation.importance).toBe('detail');
});

it('an impossible playground action is refused with a reason, and changes nothing', () => {
  const world = new World({ seed: 5, replicas: 3 });
  const refusalOf = (action: Parameters<World['act']>[0]): string | null => {
    const { cause } = world.act(action);
    return cause.kind === 'action' ? cause.refused : null;
  };
  const state = (): string =>
    JSON.stringify([
      world.replicas.map(({ core, entries }) => [core?.state, entries]),
      world.network.inFlight,
      world.network.cuts,
    ]);
  const initial = state();
  expect(refusalOf({ kind: 'propose', to: 'n1' })).toBe('n1 is not the leader');
  expect(refusalOf({ kind: 'remove', id: 'n1' })).toBe('there is no leader');
  expect(refusalOf({ kind: 'restart', id: 'n1' })).toBe('n1 is already running');
  expect(refusalOf({ kind: 'drop', message: 7 })).toBe('the message is no longer in flight');
  expect(refusalOf({ kind: 'mend', between: ['n1', 'n2'] })).toBe('the link is already in that state');
  expect(state()).toBe(initial);
  expect(refusalOf({ kind: 'cut', between: ['n1', 'n2'] })).toBeNull();
  expect(state()).not.toBe(initial);
});
