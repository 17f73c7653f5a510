import { expect, it } from 'vitest';
import { goldenFile } from '../../golden-file.ts';
import { DATE, hex, lead, taskIn } from '../lone-leader.ts';
import { LoneReplica } from '../lone-replica.ts';
import { office } from './office.ts';

const start = () => LoneReplica.start(office({ attemptsMax: 1 }), 1);
const snapshotOf = (replica) => hex(Buffer.concat([...replica.machine.snapshot()]));

/** Leaves a task in each state, the lease of a worker, and a lease with a shard. */
async function record() {
  const replica = await start();
  const { entries, call } = lead(replica);
  for (const id of ['done', 'dead', 'running', 'waiting']) call('add', [{ to: id }, { id }]);
  call('add', [null, { when: 1000, group: 'g' }]);
  const [, [owner]] = call('#lease', ['grant', 5000, null], { format: 3, caller: 'agent' });
  call('take', 'a', { format: 3, lease: owner });
  const [, [worker]] = call('#lease', ['grant', 10_000, 'mail', ['web-1:7', 3, null]]);
  call('mail/', [worker, 1, 3, []]);
  const [token] = replica.db.mail.get('done').claim;
  call('finish', undefined, { format: 3, task: ['mail', 'done', token] });
  call('mail/', [worker, 2, 0, [['dead', token, 'failed']]]);
  return { entries, owner, worker, snapshot: snapshotOf(replica) };
}

const golden = async () =>
  JSON.parse(
    String(
      await goldenFile(
        'definition/queues-1.json',
        async () => `${JSON.stringify(await record(), null, 2)}\n`,
      ),
    ),
  );

async function restored() {
  const replica = await start();
  await replica.machine.restore([Buffer.from((await golden()).snapshot, 'hex')], { version: 1 });
  return replica;
}

it('tasks, leases, tokens, groups and stopped claims are written as in the latest golden file', async () => {
  const recordAll = async () => ({ first: await record(), additions: await recordAdditions() });
  const make = async () => `${JSON.stringify(await recordAll(), null, 2)}\n`;
  expect(await recordAll()).toEqual(JSON.parse(String(await goldenFile('definition/queues-3.json', make))));
});

/** Leaves the fields and the tables that groups, stopped claims and `taskEnded` have added. */
async function recordAdditions() {
  const replica = await startOrdered();
  const { entries, call, fire } = lead(replica);
  for (const id of ['again', 'back', 'lost', 'stopped', 'postponed']) call('add', [id, { id, group: id }]);
  call('limit', ['postponed', 0]);
  call('change', ['postponed', { dueAt: DATE + 5000 }]);
  const [first, second] = [0, 1].map(() => call('#lease', ['grant', 10_000, 'mail'])[1][0]);
  call('mail/lost', [first, 1, 1, []]);
  fire(`#lease:${first}`);
  call('mail/', [second, 1, 3, []]);
  call('mail/', [second, 2, 0, [['back', replica.db.mail.get('back').claim[0], false]]]);
  call('add', ['once more', { id: 'again', group: 'again' }]);
  call('breaks', true);
  call('change', ['stopped', { state: 'dead' }]);
  return { entries, worker: second, snapshot: snapshotOf(replica) };
}

function startOrdered() {
  const taskEnded = (db, { task, outcome }) => {
    if (db.isBroken.get()) throw new Error('not now');
    db.sent.put({ id: task.id, outcome });
  };
  return LoneReplica.start(office({ ordered: true }, { taskEnded }), 1);
}

it('groups, stopped claims and deferred ends continue from their golden file', async () => {
  const make = async () => `${JSON.stringify(await recordAdditions(), null, 2)}\n`;
  const recorded = JSON.parse(String(await goldenFile('definition/queues-2.json', make)));

  const replica = await startOrdered();
  await replica.machine.restore([Buffer.from(recorded.snapshot, 'hex')], { version: 1 });
  const { call, fire } = lead(replica, { index: 100, time: DATE + 60_000 });
  const claim = (round, reports) =>
    call('mail/', [recorded.worker, round, 9, reports])[2].map((row) => taskIn(row).payload);
  call('breaks', false);
  fire(`#taskEnded:mail/${'ab'.repeat(12)}`);
  call('add', ['revived', { id: 'stopped', group: 'stopped' }]);
  const [token] = replica.db.mail.get('again').claim;
  expect(claim(3, []).sort()).toEqual(['back', 'lost']);
  call('limit', ['postponed', undefined]);
  const reports = ['again', 'stopped'].map((id) => [id, token, true]);
  expect(claim(4, reports).sort()).toEqual(['once more', 'postponed', 'revived']);
  expect(replica.db.sent.list()).toEqual([
    { id: 'again', outcome: 'succeeded' },
    { id: 'stopped', outcome: 'dead' },
  ]);
});

it('the workers and the leases of the golden snapshot continue', async () => {
  const [replica, { owner, worker }] = [await restored(), await golden()];
  const { call, fire } = lead(replica, { index: 100 });
  const [, , [row]] = call('mail/', [worker, 3, 5, []]);
  expect(taskIn(row)).toMatchObject({ payload: { to: 'waiting' } });
  for (const lease of [owner, worker]) fire(`#lease:${lease}`);
  expect(replica.db.shards.size).toBe(0);
  expect(replica.db.mail.list({ index: 'state', prefix: ['dead'] }).map(({ id }) => id)).toEqual([
    'dead',
    'running',
    'waiting',
  ]);
});

it('a report with a token of a former cluster changes nothing', async () => {
  for (const [clusterId, isDeleted] of [
    ['first', true],
    ['second', false],
  ]) {
    const replica = await restored();
    const { call } = lead(replica, { clusterId, time: DATE + 1000, index: 100 });
    const [, [worker]] = call('#lease', ['grant', 10_000, 'mail']);
    call('mail/', [worker, 1, 0, [['running', replica.db.mail.get('running').claim[0], true]]]);
    expect(replica.db.mail.get('running') === undefined).toBe(isDeleted);
  }
});

it.each([
  ['right', DATE + 1000],
  ['behind', 0],
  ['centuries ahead', DATE * 10],
])('the tokens of a new cluster whose clock is %s are exact, and above all earlier ones', async (_, time) => {
  const { token } = lead(await restored(), { clusterId: 'second', time, index: 20 }).call('note', 1);
  const former = lead(await restored(), { index: 100_000 }).call('note', 1);
  expect([token > former.token, Number.isSafeInteger(token)]).toEqual([true, true]);
});
