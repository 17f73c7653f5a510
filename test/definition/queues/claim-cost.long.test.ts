import { expect, it, vi } from 'vitest';
import { Tree } from '../../../src/definition/tables/tree.ts';
import { defineStateMachine, queue } from '../../../src/index.ts';
import { lead, taskIn } from '../lone-leader.ts';
import { LoneReplica } from '../lone-replica.ts';

const [CLAIMS, BATCH] = [200, 1000];
/** `KONTIKI_RUNS=10` gives 100,000 groups, and a million paused tasks. */
const GROUPS = 10_000 * Number(process.env.KONTIKI_RUNS ?? 1);
const OPERATIONS = ['get', 'swap', 'first', 'count', 'values', 'entries'] as const;

const tenants = defineStateMachine({
  tables: { jobs: queue({ groupConcurrency: 1 }) },
  commands: {
    add(db, { from, count, groups, prefix, when }) {
      for (let at = from; at < from + count; at += 1)
        db.jobs.add(at, { id: `${prefix}-${at}`, group: `${prefix}${at % groups}`, when });
    },
    pause: (db, group) => db.jobs.setConcurrency(group, 0),
  },
});

/** Returns the searches and writes in all trees for one claim and its report, beside these other tasks. */
async function operationsBeside({ tasks = 0, groups = tasks, when = 0, isPaused = false }): Promise<number> {
  const replica = await LoneReplica.start(tenants, 1);
  const { call } = lead(replica);
  if (isPaused) call('pause', 'other0');
  for (let from = 0; from < tasks; from += BATCH)
    call('add', { from, count: BATCH, groups, prefix: 'other', when });
  call('add', { from: 0, count: CLAIMS, groups: 100, prefix: 'tenant', when: 0 });
  const [, [lease]] = call('#lease', ['grant', 10_000, 'jobs']);
  const spies = OPERATIONS.map((name) => vi.spyOn(Tree.prototype, name));
  for (let round = 1, reports = []; round <= CLAIMS + 1; round += 1) {
    const [, , rows] = call('jobs/', [lease, round, Number(round <= CLAIMS), reports]);
    reports = rows.map(taskIn).map(({ id, claim }) => [id, claim[0], true]);
  }
  const operations = spies.reduce((sum, { mock }) => sum + mock.calls.length, 0);
  vi.restoreAllMocks();
  expect(replica.db.jobs.size).toBe(tasks);
  return operations / CLAIMS;
}

it.each([
  ['many groups with a due task', { tasks: GROUPS }],
  ['many groups with a delayed task', { tasks: GROUPS, when: 86_400_000 }],
  ['many tasks of a paused group', { tasks: 10 * GROUPS, groups: 1, isPaused: true }],
])('a claim takes at most twice as many operations beside %s', async (_, others) => {
  const [alone, beside] = [await operationsBeside({}), await operationsBeside(others)];
  expect(alone).toBeGreaterThan(0);
  expect(beside).toBeLessThanOrEqual(2 * alone);
});
