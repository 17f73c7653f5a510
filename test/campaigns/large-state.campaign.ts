import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { DIST } from '../service/support.ts';
import { blocksOf } from '../support/doc-programs.ts';
import { temporaryFolder } from '../support/folders.ts';

const ENTRIES = 1_000_000;
/** V8 copies a `Map` when it outgrows 2^20 entries. This size is just beyond that, and far below the next copy. */
const ENTRIES_AFTER_COPY = 1_050_000;

it("the guide's state machine with a million entries takes ten snapshots and sends one, with no election and no failed write", async () => {
  // Inside the package, the guide's file can import the build as `kontiki`.
  const folder = temporaryFolder(DIST);
  const guide = readFileSync(new URL('../../docs/guide/hand-written.md', import.meta.url), 'utf8');
  writeFileSync(join(folder, 'seats.mjs'), blocksOf(guide).find(({ name }) => name === 'seats.mjs').code);
  const servers = (await freePorts(4)).map((port, at) => ({
    id: `n${at + 1}`,
    address: `127.0.0.1:${port}`,
  }));
  const launch = async (server) => {
    const settings = JSON.stringify({ ...server, members: servers.slice(0, 3), folder });
    const child = fork(new URL('large-state-member.mjs', import.meta.url), [settings], { execArgv: [] });
    onTestFinished(() => void child.kill('SIGKILL'));
    const exited = once(child, 'exit').then(() => Promise.reject(new Error(`${server.id} has exited`)));
    const answer = () => Promise.race([once(child, 'message').then(([{ value }]) => value), exited]);
    await answer();
    return (name: string, argument?: unknown) => child.send([name, argument]) && answer();
  };
  const members = await Promise.all(servers.slice(0, 3).map(launch));
  const onAll = (name: string, argument?: unknown) =>
    Promise.all(members.map((call) => call(name, argument)));
  await onAll('ready');
  const [{ term: firstTerm }] = await onAll('report');
  await onAll('fill', ENTRIES / 3);
  expect(await onAll('report')).toMatchObject(Array(3).fill({ term: firstTerm, failures: [] }));
  // The copy happens in `apply` on all members at once, and on two cores it can outlast an election timeout.
  // The load would reach it among the snapshots, so the members pass it first.
  await onAll('fill', ENTRIES_AFTER_COPY / 3);
  const filled = await onAll('report');
  // A write that failed during the copy may have taken effect, and every other write must have.
  const sent = filled.reduce((sum, { written }) => sum + written, 0);
  const failed = filled.flatMap(({ failures }) => failures).length;
  expect(filled[0].size).toBeGreaterThanOrEqual(sent - failed);
  expect(filled[0].size).toBeLessThanOrEqual(sent);
  await onAll('startLoad');
  for (let round = 0; round < 10; round += 1) await onAll('snapshot');
  const newcomer = await launch(servers[3]);
  await members[filled.findIndex(({ role }) => role === 'leader')]('add', servers[3]);
  await onAll('stopLoad');
  const reports = await onAll('report');
  const { term } = filled[0];
  const size = reports.reduce((sum, { written }, at) => sum + written - filled[at].written, filled[0].size);
  console.log(reports);
  expect(reports).toMatchObject(filled.map(({ failures }) => ({ term, size, failures, blocked: 0 })));
  for (const [at, { taken }] of reports.entries())
    expect(taken - filled[at].taken).toBeGreaterThanOrEqual(10);
  expect(await newcomer('report')).toMatchObject({ term, size, installed: 1 });
});
