import { type CoreEffect, type CoreEntry, CoreMisused, RaftCore, type RaftCoreOptions } from 'kontiki/raft';
import { expect, it } from 'vitest';
import { Counters, clusterId, memberOf } from './counters.ts';

const a = memberOf('a');
const identity = { clusterId, id: 'a', incarnation: a.incarnation };
const configuration = { id: '1.1', voters: [a], outgoing: [], learners: [], retired: [] };
const hardState = { ...identity, boot: 1, term: 3, votedFor: null };
const first: CoreEntry = { kind: 'configuration', index: 1, term: 1, clusterId, configuration };
const command = (index: number, term = 2): CoreEntry => ({
  kind: 'command',
  index,
  term,
  payload: Uint8Array.of(1),
});
const snapshot = { index: 2, term: 3, configuration, size: 0, digest: '0'.repeat(64) };

const create = (options: Partial<RaftCoreOptions> = {}): RaftCore =>
  new RaftCore({ ...identity, now: 0, random: () => 0.5, bootstrap: [a], ...options });

/** Completes the other writes, applies and restores until an effect of `kind` appears, and returns that effect. */
function next<Kind extends CoreEffect['kind']>(
  core: RaftCore,
  kind: Kind,
): Extract<CoreEffect, { kind: Kind }> {
  const effects = core.takeEffects();
  if (effects.length === 0) throw new Error(`no ${kind}`);
  const found = effects.find((effect) => effect.kind === kind);
  for (const effect of effects.filter((one) => one !== found))
    if (effect.kind === 'write' || effect.kind === 'apply' || effect.kind === 'restore')
      core.complete(0, effect);
  return (found as never) ?? next(core, kind);
}

function expectRefusal(call: () => unknown, text: string): void {
  expect(call).toThrow(CoreMisused);
  expect(call).toThrow(text);
}

it.each<[string, object]>([
  ['clusterId: expected 16', { clusterId: 'mine' }],
  ['storage: no such option', { storage: {} }],
  ['raft.clockDriftMaxRatio: no such option', { raft: { clockDriftMaxRatio: 0.1 } }],
  ['raft.heartbeatIntervalMs (400) must be', { raft: { heartbeatIntervalMs: 400 } }],
  ['bootstrap[0]: expected a member', { bootstrap: ['a'] }],
  ['a appears more than once', { bootstrap: [a, a, memberOf('b')] }],
  ['the data belongs to a', { id: 'b', stored: { hardState } }],
  ['stored.hardState.votedFor: expected', { stored: { hardState: { ...hardState, votedFor: undefined } } }],
  ['but the stored term is 0', { stored: { entries: [first] } }],
  ['but no hardState', { stored: { snapshot } }],
  ['expected entry 2, found the index 3', { stored: { hardState, entries: [first, command(3)] } }],
  [
    'which JSON does not',
    { stored: JSON.parse(JSON.stringify({ hardState, entries: [first, command(2)] })) },
  ],
  ['the latest snapshot is none', { stored: { hardState, floor: { index: 2, term: 2, configuration } } }],
])('the constructor refuses with "%s"', (text, options) => expectRefusal(() => create(options), text));

it('invalid arguments are refused, and the core goes on', () => {
  const core = create();
  expectRefusal(() => core.tick(undefined as never), 'now: expected milliseconds');
  expectRefusal(() => core.propose(0, ['text' as never]), 'commands[0]: expected a Uint8Array');
  expectRefusal(() => core.propose(0, []), 'the list is empty');
  expectRefusal(() => core.receive(0, { kind: 'send' } as never), 'expected the envelope');
  expectRefusal(() => core.changeMembership(0, { add: [{ id: 'b' } as never] }), 'change.add[0].incarnation');
  expect(next(core, 'apply').entries).toHaveLength(2);
});

it('a message that went through JSON is refused', () => {
  const counters = new Counters(1);
  counters.carry = (envelope) => JSON.parse(JSON.stringify(envelope));
  expect(() => counters.add(1)).toThrow('envelope: it is not as it was sent');
});

it('writes are completed once, in order, and on the core that issued them', () => {
  const core = create();
  core.complete(0, next(core, 'apply'));
  const write = () => {
    core.propose(0, [Uint8Array.of(1)]);
    return next(core, 'write');
  };
  const [earlier, later] = [write(), write()];
  expectRefusal(() => core.complete(0, later), 'an earlier write is not complete');
  expectRefusal(() => create().complete(0, earlier), 'comes from another core');
  expect(core.status()).toMatchObject({ commitIndex: 2, pendingEffects: 2 });
  for (const effect of [earlier, later]) core.complete(0, effect);
  expectRefusal(() => core.complete(0, later), 'already complete');
  expect(core.status()).toMatchObject({ commitIndex: 4, pendingEffects: 0 });
});

it('a snapshot must have the position of a completed apply', () => {
  const core = create();
  const apply = next(core, 'apply');
  const taken = { ...snapshot, ...apply.position };
  expectRefusal(() => core.compact(0, taken), 'Complete the apply effect first');
  core.complete(0, apply);
  expectRefusal(() => core.compact(0, { ...taken, term: 9 }), 'Use the position');
  core.compact(0, taken, 1);
  expect(next(core, 'write')).toMatchObject({ floor: { index: 1 }, cutFrom: undefined });
});

it('only the entries that were written can be loaded and applied', () => {
  const core = create({ stored: { hardState, entries: [first, command(2)] } });
  const load = next(core, 'load');
  expectRefusal(() => core.complete(0, load, null), 'no write has removed it');
  expectRefusal(() => core.complete(0, load, []), 'expected a list of the entries from 1 to at most 2');
  expectRefusal(() => core.complete(0, load, [command(2)]), 'expected entry 1');
  expectRefusal(() => core.complete(0, load, [first, command(2, 1)]), 'ignore cutFrom');
  core.complete(0, load, [first]);
  expect(next(core, 'load')).toMatchObject({ from: 2, to: 2 });
});

it.each([0, 1])(
  'a restart waits for its boot number and its restore, and then cuts a conflicting log (%i)',
  (at) => {
    const core = create({ stored: { hardState, entries: [first, command(2), command(3)], snapshot } });
    const effects = core.takeEffects();
    expect(effects).toMatchObject([{ hardState: { boot: 2, term: 3 } }, { kind: 'restore', snapshot }]);
    core.complete(0, effects[at] as never);
    expect(core.takeEffects()).toEqual([]);
    core.complete(0, effects[1 - at] as never);
    expect(core.takeEffects()[0]).toMatchObject({ floor: { index: 2, term: 3 }, cutFrom: 3 });
  },
);

it('a read waits for the state machine, and can be cancelled before and after its confirmation', () => {
  const core = create();
  const apply = next(core, 'apply');
  const [early, late, kept] = [core.read(0), core.read(0), core.read(0)];
  core.cancelRead(0, early);
  expect(core.takeEffects()).toEqual([]);
  core.cancelRead(0, late);
  core.complete(0, apply);
  expect(core.takeEffects()).toEqual([{ kind: 'read-ready', readId: kept }]);
});
