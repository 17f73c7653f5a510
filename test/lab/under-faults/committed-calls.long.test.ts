import { randomUUID } from 'node:crypto';
import { CommandRefused, cell, defineStateMachine, table } from 'kontiki';
import { fc, parseScenario, underFaults } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { replayIn } from '../../../lab/user-tests/under-faults/describe-failure.ts';
import { parseReplay } from '../../../lab/user-tests/under-faults/replay.ts';

const SEATS = 5;
const TEAMS = ['red', 'blue', 'green'];
const seatsUsed = (db, team) => db.members.count({ index: 'byState', prefix: [team, 'active'] });

function memberOf(db, id, state) {
  const member = db.members.get(id);
  if (member?.state !== state) throw new CommandRefused(`there is no such ${state} member`);
  return member;
}

/** `restore` forgets to count the seats. A removed member is purged soon, so a long pause between commands hides that. */
function teams(replicate: string, newId: (meta) => unknown, isFixed = false) {
  const stateMachine = defineStateMachine({
    replicate,
    tables: { members: table((member) => member.id, { byState: (member) => [member.team, member.state] }) },
    commands: {
      invite(db, team, meta) {
        if (seatsUsed(db, team) >= SEATS) throw new CommandRefused('the team is full');
        db.members.put({ id: newId(meta), team, state: 'active' });
      },
      remove(db, id, { timers }) {
        db.members.put({ ...memberOf(db, id, 'active'), state: 'removed' });
        timers.set('purge', id, 1500);
      },
      restore(db, id, { timers }) {
        const member = memberOf(db, id, 'removed');
        if (isFixed && seatsUsed(db, member.team) >= SEATS) throw new CommandRefused('the team is full');
        db.members.put({ ...member, state: 'active' });
        timers.cancel('purge', id);
      },
    },
    timers: { purge: (db, id) => void db.members.delete(id) },
    queries: {},
  });
  const someMember = fc.nat().map((choice) => (db) => {
    const members = db.members.list({ limit: 20 });
    return members[choice % members.length]?.id;
  });
  return (replay: string) =>
    underFaults({
      stateMachine,
      commands: { invite: fc.constantFrom(...TEAMS), remove: someMember, restore: someMember },
      invariant: (db) => TEAMS.every((team) => seatsUsed(db, team) <= SEATS),
      replay,
      timeMs: 120_000,
    }).then(
      () => null,
      (error) => error,
    );
}

const stepsOf = ({ message }) => message.match(/^ +\d+\. .*/gm);

it.each([
  ['random ids', 'writes', () => randomUUID()],
  ['ids from the stamp', 'writes', ({ stamp }) => stamp.seed.slice(0, 8)],
  ['ids from the index', 'writes', ({ index }) => `m${index}`],
  ['replayed ids from the stamp', 'commands', ({ stamp }) => stamp.seed.slice(0, 8)],
  ['replayed ids from the index', 'commands', ({ index }) => `m${index}`],
])("a cluster's failure with %s shrinks to eight commands without it", async (_name, replicate, newId) => {
  const failure = await teams(replicate, newId)('cluster:1');
  expect(failure.message).toContain('These commands reproduce the failure without a cluster');
  expect(stepsOf(failure)).toHaveLength(8);
});

it('the string of such a failure repeats it, and passes after the fix', async () => {
  const [replicate, newId] = ['writes', () => randomUUID()];
  const failure = await teams(replicate, newId)('cluster:1');
  const replay = replayIn(failure);
  expect(replay).toMatch(/^cluster:1\/c\.t[\da-f]+#/);
  expect(stepsOf(await teams(replicate, newId)(replay))).toEqual(stepsOf(failure));
  expect(await teams(replicate, newId, true)(replay)).toBeNull();
});

it('with ids from the clock, the functions of the inputs choose their rows again', async () => {
  const failure = await teams('writes', () => `${Date.now()} ${performance.now()}`)('cluster:1');
  expect(failure.message).toContain('These commands reproduce the failure without a cluster');
});

it('a timer fires between replayed commands that are refused, as it did in the cluster', async () => {
  const stateMachine = defineStateMachine({
    replicate: 'commands',
    tables: { door: cell('new') },
    commands: {
      knock(db, _input, { timers }) {
        if (db.door.get() === 'open') return void db.door.set('entered');
        if (db.door.get() !== 'new') throw new CommandRefused('not now');
        db.door.set('waiting');
        timers.set('open', '', 400);
        timers.set('shut', '', 1500);
      },
    },
    timers: { open: (db) => void db.door.set('open'), shut: (db) => void db.door.set('shut') },
    queries: {},
  });
  const run = underFaults({
    stateMachine,
    commands: { knock: fc.constant(0) },
    invariant: (db) => db.door.get() !== 'entered',
    replay: 'cluster:2',
    timeMs: 120_000,
  });
  await expect(run).rejects.toThrow(
    /without a cluster:\n +1\. knock\(0\)\n +the timer open\(''\)\n +2\. knock/,
  );
});

it('a failure that depends on a fault still needs the cluster', async () => {
  const stateMachine = defineStateMachine({
    replicate: 'writes',
    tables: { lastMs: cell(0), wentBack: cell(false) },
    commands: {
      touch(db) {
        if (Date.now() < db.lastMs.get() - 1000) db.wentBack.set(true);
        db.lastMs.set(Date.now());
      },
    },
    queries: {},
  });
  const text = 'duration: 2s\ntimeline: [{at: 1s, clock: {on: all, offset: -1h}}]';
  const run = underFaults({
    stateMachine,
    commands: { touch: fc.constant(undefined) },
    invariant: (db) => !db.wentBack.get(),
    scenario: parseScenario({ text, file: 'clock.yaml' }),
    replay: 'cluster:1',
  });
  await expect(run).rejects.toThrow('Reproducing the failure needs a cluster, with these faults');
});

it.each([
  ['cluster:1/c0:2.t1f', [0, 2], 0x1fn],
  ['cluster:1/c.t0', [], 0n],
  ['cluster:1/c0:2', [0, 2], undefined],
])('the string %s is parsed', (text, choices, trimmed) => {
  const replay = parseReplay(text);
  expect([replay.choices, replay.shrunk ?? undefined]).toEqual([choices, trimmed]);
});

it.each(['cluster:1/', 'cluster:1/c0t1', 'cluster:1/c0.'])('the string %s is refused', (text) =>
  expect(() => parseReplay(text)).toThrow(RangeError),
);
