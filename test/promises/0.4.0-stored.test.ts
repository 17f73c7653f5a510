import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RaftCore } from 'kontiki/raft';
import { expect, it } from 'vitest';
import { sqliteDriverName as driver } from '../../bench/support/sqlite-driver.ts';
import { commandsFor } from '../service/backup/support.ts';
import { endpointsOf } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater, current, readService, startService } from './0.3.0-workloads.ts';

// The kinds of data that 0.4.0 added are still understood (docs/reference/compatibility.md). 0.3.0-stored.long.test.ts opens
// this release's directories.

const fixtures = `${import.meta.dirname}/../fixtures/0.4.0`;
const { commit, drain, startCores } = await import(`${fixtures}/cores.mjs`);
const recorded = JSON.parse(readFileSync(join(fixtures, 'additions.json'), 'utf8'), (_, value) =>
  value?.uint8Array ? Uint8Array.from(value.uint8Array) : value,
);
const classes = [RaftCore, RaftCore, RaftCore];

it('the backup of a service restores its keys, rows, stamps and the outcomes of its jobs', async () => {
  const [folder, endpoints] = [temporaryFolder(), await endpointsOf('a')];
  await commandsFor(endpoints).ok('restore', join(fixtures, 'service.backup'), '--out', join(folder, 'out'));
  const options = { id: 'a', endpoints, directory: join(folder, 'out/a'), driver, migrations: 1 };
  const service = closedLater(await startService(current, folder, options));
  expect(await readService(service)).toEqual(recorded.contents);
  const outcomes = Object.fromEntries((await service.jobs.status()).map(({ name, last }) => [name, last]));
  expect(outcomes).toMatchObject({ invoice: { result: 'failed' }, report: { result: 'succeeded' } });
  expect(JSON.parse(JSON.stringify(outcomes))).toMatchObject(recorded.outcomes);
});

it('cores restart from their stored hard states and entries', () => {
  const replicas = startCores(
    classes,
    recorded.cores.map(({ stored }: { stored: object }) => stored),
  );
  commit(replicas, 43);
  expect(replicas).toMatchObject(classes.map(() => ({ applied: [42, 43] })));
});

it.each([0, 1, 2])('core %i stores and applies the same after the same envelopes', (at) => {
  const replica = startCores(classes)[at];
  let isProposed = false;
  for (const { now, envelope } of recorded.cores[at].received) {
    replica.core.tick(now);
    drain(replica, now);
    replica.core.receive(now, envelope);
    if (!isProposed) isProposed = replica.core.propose(now, [Uint8Array.of(42)]).accepted;
    drain(replica, now);
  }
  expect(replica).toMatchObject({ stored: recorded.cores[at].stored, applied: [42] });
});
