import { rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, it, type TestContext } from 'vitest';
import {
  connectSqlite as connect,
  sqliteDriverName as driver,
} from '../../../bench/support/sqlite-driver.ts';
import { closedLater, current, loadRelease, releaseFolder } from '../libraries.ts';
import { Recording } from '../recordings.ts';
import { adapters, openReplica, withUtf8 } from '../workloads.ts';

// Up to 0.11.0, the recordings were made with @photostructure/sqlite. The last release that accepts it is 0.12.0.

async function refusedDriver(context: TestContext) {
  const load = createRequire(join(await releaseFolder('0.12.0', context), 'package.json'));
  const { DatabaseSync } = load('@photostructure/sqlite');
  return (path: string) => new DatabaseSync(path);
}

it('the refusal loses nothing, and after a snapshot another driver has the recorded state of the first rules', async (context) => {
  const [old, release] = [await refusedDriver(context), await loadRelease('0.12.0', context)];
  const recording = new Recording('0.2.0', 'directories');
  const { contents, tokens } = recording.recorded.replicas.sqlite;
  const folder = recording.copyOf('sqlite');
  await expect(adapters.openReplica(current, 'sqlite', folder, old)).rejects.toThrow(
    /cuts text off at a zero character.*take a snapshot on every member/,
  );

  const before = await adapters.openReplica(release, 'sqlite', folder, old);
  await before.node.ready();
  await before.node.snapshot();
  await before.node.close();

  rmSync(join(folder, 'state'), { recursive: true });
  const after = await adapters.openReplica(current, 'sqlite', folder, connect);
  closedLater(after.node);
  expect(await adapters.contentsOf(current, 'sqlite', after, tokens)).toMatchObject(contents);
});

it('a whole log of the second rules replays with the results that the refused driver gave', async () => {
  const recording = new Recording('0.11.0', 'directories');
  const { contents, outcomes } = recording.recorded.replicas['database-log'];
  const folder = recording.copyOf('database-log');
  rmSync(join(folder, 'state'), { recursive: true, force: true });
  const replica = await openReplica(withUtf8(current), 'database', folder, { connect, driver });
  closedLater(replica.node);
  expect(await replica.contents()).toMatchObject(contents);
  expect(replica.outcomes).toEqual(outcomes);
});
