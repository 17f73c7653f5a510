import { expect, expectTypeOf, it } from 'vitest';
import { type FaultStep, fc, simulate } from '../../../lab/index.ts';
import { parseStep } from '../../../lab/user-tests/simulate/faults/parse-step.ts';
import type { World } from '../../../lab/worlds/faults/world.ts';
import { Counter, room } from './machines.ts';

it("a script's calls have the types of its state machine", () => {
  expectTypeOf(async () => {
    await simulate(
      { stateMachine: () => new Counter(), invariant: ({ total }) => total >= 0 },
      async (cluster) => {
        expectTypeOf(await cluster.client().propose(1)).toEqualTypeOf<number>();
        expectTypeOf(await cluster.node('n1').read()).toEqualTypeOf<number>();
        // @ts-expect-error: The command is a number.
        await cluster.client().propose('1');
      },
    );
    await simulate(
      { stateMachine: room, commands: { hold: fc.string() }, invariant: (db) => db.guest.get() !== '?' },
      async (cluster) => {
        const leader = await cluster.leader();
        expectTypeOf(await room.bind(leader).hold('Zoë', { timeoutMs: 1 })).toEqualTypeOf<string>();
        await room.bind(cluster.client()).guest(undefined, { consistency: 'local' });
        cluster.inject({ crash: cluster.inject({ pause: leader.id }).on });
        // @ts-expect-error: The selector is misspelled.
        cluster.inject({ crash: 'laeder' });
        // @ts-expect-error: A step has one fault.
        cluster.inject({ crash: 'n1', pause: 'n2' });
        // @ts-expect-error: A duration has a unit.
        cluster.inject({ crash: 'n1', for: 100 });
      },
    );
  }).toBeFunction();
});

it('the parser accepts each form of step that the type has', () => {
  const steps: FaultStep[] = [
    { partition: [['n1'], ['n2']], at: '1.5s', for: '1m' },
    { partition: { on: 'leader', from: 'one follower', direction: 'incoming', flap: '10ms..1s' } },
    { partition: { shape: 'bridge', on: 'n1' } },
    { network: { on: 'all', latency: '5ms', loss: '5%', duplicate: '1%', bandwidth: '1MiB' } },
    { disk: { on: 'minority', fail: 'sync', times: 2 } },
    { disk: { on: 'majority', full: '64KiB' } },
    { disk: { on: '2 random', rot: 'blocks', places: 'all' } },
    { clock: { on: 'all followers', offset: '-1h', rate: 1.1 } },
    { clock: { on: 'n1', offset: '+5s' } },
    { crash: { on: 'it', power: true, moves: true }, when: 'snapshot-taken' },
    { close: ['n1', 'n2'] },
    { suspend: { on: 'follower' } },
    { wipe: { on: 'n1', joins: true } },
    { 'state-machine': { on: 'n1', throw: 1 } },
    { membership: { add: 'n4', demote: 'leader' } },
    { membership: { replace: { n1: 'n4' } } },
    { upgrade: { on: 'all', do: 'activate', version: 7 } },
  ];
  const world = { replicas: ['n1', 'n2', 'n3'], machineIds: ['n1', 'n2', 'n3', 'n4'] } as unknown as World;
  for (const step of steps) expect(parseStep(step, world)).toHaveLength(1);
});
