import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { endpointsOf, moduleWith, started } from './support.ts';

/** Its commit fails for the command 'refused', and on a member whose directory has the file `broken`. */
const PICKY = `
import { existsSync } from 'node:fs';
import { hooks } from 'kontiki';
export function machine({ directory }) {
  let isRefused = false;
  const commit = () => {
    if (isRefused || existsSync(directory.replace(/machine$/, 'broken'))) throw new Error('the database says no');
  };
  const persistence = { open: () => null, commit, sync() {}, discard() {}, close() {} };
  const apply = (command) => void (isRefused ||= command === 'refused');
  return { stateMachine: { apply, query() {}, snapshot: () => [], restore() {}, [hooks]: { persistence } } };
}`;

async function threeMembers() {
  const ids = ['n1', 'n2', 'n3'];
  const [endpoints, module, root] = [await endpointsOf(...ids), moduleWith(PICKY), temporaryFolder()];
  const members = await Promise.all(
    ids.map((id) => started({ id, endpoints, module, directory: join(root, id), onGroupFailure: 'isolate' })),
  );
  const readiness = () => Promise.all(members.map(async (member) => (await member.readiness()).ok));
  return { members, root, readiness };
}

it('all members stay ready if the commit of one command fails everywhere', async () => {
  const { members, readiness } = await threeMembers();
  await members[0]
    .machine()
    .propose('refused', { timeoutMs: 2000 })
    .catch(() => {});
  await expect.poll(readiness, { timeout: 20_000 }).toEqual([true, true, true]);
  for (let probe = 0; probe < 10; probe += 1) {
    await sleep(400);
    expect(await readiness()).toEqual([true, true, true]);
  }
  expect(members.flatMap(({ log }) => log).join()).toContain('the database says no');
});

it('a member whose commits alone fail with the same error reopens, and is unready meanwhile', async () => {
  const { members, root, readiness } = await threeMembers();
  writeFileSync(join(root, 'n3', 'broken'), '');
  await members[0].machine().propose('fine');
  await expect.poll(() => members[2].log.join(), { timeout: 20_000 }).toContain('is reopened in 1000 ms');
  await expect.poll(readiness, { timeout: 20_000 }).toEqual([true, true, false]);
});
