import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { JobProblem, JobRun } from 'kontiki/coordination';
import { describe, expect, it } from 'vitest';
import { connectSqlite as connect, sqliteDriverName as driver } from '../../bench/support/sqlite-driver.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { temporaryFolder } from '../support/folders.ts';
import type { Outcomes } from './0.2.0-workloads.ts';
import {
  closedLater,
  current,
  openHosts,
  openReplica,
  readService,
  release0_3_0,
  release0_4_0,
  release0_5_0,
  release0_6_0,
  release0_7_0,
  release0_8_0,
  release0_9_0,
  release0_10_0,
  type ServiceLibrary,
  startService,
  writeService,
} from './0.3.0-workloads.ts';

// Data that 0.3.0 and later stored opens completely, and its logs replay as they first did (docs/reference/compatibility.md).

interface Replay {
  readonly outcomes: Outcomes;
  readonly contents: object;
}

type Name = 'database' | 'database-log' | 'sqlite' | 'coordination';
type Start = 'state' | 'snapshot' | 'beginning';

/** Makes the applications deploy their second migration in UTF-8, as in the recordings from 0.4.0 on. */
function withUtf8(kontiki: ServiceLibrary): ServiceLibrary {
  const resave = (folder: unknown): string => {
    cpSync(`${import.meta.dirname}/../fixtures/0.4.0/2_cents.sql`, `${folder}/2_cents.sql`);
    return String(folder);
  };
  return {
    ...kontiki,
    readMigrations: (folder) => kontiki.readMigrations(resave(folder)),
    start(options) {
      resave(Object(options?.sql).migrations);
      return kontiki.start(options);
    },
  };
}

describe.for([
  { version: '0.3.0', release: release0_3_0, asRecorded: (kontiki: ServiceLibrary) => kontiki },
  { version: '0.4.0', release: release0_4_0, asRecorded: withUtf8 },
  { version: '0.5.0', release: release0_5_0, asRecorded: withUtf8 },
  { version: '0.6.0', release: release0_6_0, asRecorded: withUtf8 },
  { version: '0.7.0', release: release0_7_0, asRecorded: withUtf8 },
  { version: '0.8.0', release: release0_8_0, asRecorded: withUtf8 },
  { version: '0.9.0', release: release0_9_0, asRecorded: withUtf8 },
  { version: '0.10.0', release: release0_10_0, asRecorded: withUtf8 },
])('$version', ({ version, release, asRecorded }) => {
  const fixtures = `${import.meta.dirname}/../fixtures/${version}`;
  const recorded: {
    driver: string;
    replicas: Record<Name, Replay & { snapshotIndex: number; stateIndex: number }>;
    service: { contents: object; lastRun: { scheduledFor: number; token: number } };
  } = JSON.parse(readFileSync(join(fixtures, 'directories/recorded.json'), 'utf8'));

  function copyOf(name: string): string {
    const folder = temporaryFolder();
    cpSync(join(fixtures, 'directories', name), folder, { recursive: true });
    return folder;
  }

  async function replay(kontiki: ServiceLibrary, name: Name, from: Start): Promise<Replay> {
    const folder = copyOf(name);
    if (from !== 'state') rmSync(join(folder, 'state'), { recursive: true, force: true });
    const replica = await openReplica(asRecorded(kontiki), name.replace('-log', ''), folder, {
      connect,
      driver,
    });
    closedLater(replica.node);
    return { contents: await replica.contents(), outcomes: replica.outcomes };
  }

  function recordedReplay(name: Name, from: Start): Replay {
    const { contents, outcomes, snapshotIndex, stateIndex } = recorded.replicas[name];
    const start = from === 'state' ? stateIndex : snapshotIndex;
    const later = Object.entries(outcomes).filter(([index]) => Number(index) > start);
    return { contents, outcomes: Object.fromEntries(later) };
  }

  it.for([
    { name: 'database', from: 'state' },
    { name: 'database', from: 'snapshot' },
    { name: 'database-log', from: 'beginning' },
    { name: 'sqlite', from: 'state' },
    { name: 'sqlite', from: 'snapshot' },
    { name: 'coordination', from: 'snapshot' },
  ] as const)(
    'the log of $name replays from its $from with the same results, refusals, data and digest',
    async ({ name, from }, context) => {
      // Drivers differ in details. With another one, the release itself shows what is expected.
      const before =
        driver === recorded.driver || name === 'coordination'
          ? recordedReplay(name, from)
          : await replay(await release(context), name, from);
      const now = await replay(current, name, from);
      expect(Object.keys(before.outcomes).length).toBeGreaterThan(5);
      expect(now.outcomes).toEqual(before.outcomes);
      expect(now.contents).toMatchObject(before.contents);
    },
  );

  it.for(['kept', 'lost'])(
    'a service whose database is %s has its keys, rows and stamps',
    async (database) => {
      const folder = copyOf('service');
      if (database === 'lost') rmSync(join(folder, 'data/sql'), { recursive: true });
      const service = closedLater(await startService(asRecorded(current), folder, { driver, migrations: 3 }));
      expect(await readService(service)).toEqual(recorded.service.contents);
      await writeService(service, 4);
      expect((await readService(service)).stamps).toHaveLength(4);
    },
  );

  it('a job continues after its last occurrence, and reports those that it missed', async () => {
    const { scheduledFor, token } = recorded.service.lastRun;
    // The date of the machine that runs this test may be before that of the recording.
    const offsetMs = scheduledFor + 60_000 - Date.now();
    const coordinator = { platform: { clock: { ...nodeClock(), wall: () => Date.now() + offsetMs } } };
    const service = closedLater(
      await startService(asRecorded(current), copyOf('service'), { driver, migrations: 3, coordinator }),
    );
    const problems: JobProblem[] = [];
    const run = await new Promise<JobRun>((resolve) => {
      service.jobs.schedule('report', 1000, resolve, { onError: (problem) => problems.push(problem) });
    });
    expect(run.token).toBeGreaterThan(token);
    expect(problems[0]).toMatchObject({
      reason: 'missed',
      occurrences: { from: new Date(scheduledFor + 1000) },
    });
  });

  it('a host keeps its drain mark until it is released', async () => {
    const [admin, ...hosts] = await openHosts(current, copyOf('hosts'));
    for (const one of [...hosts, admin]) closedLater(one);
    expect((await admin.hosts.list()).hosts).toMatchObject([
      { zone: 'zone-of-n1', drained: null },
      { zone: 'zone-of-n2', drained: 'replicas' },
    ]);
    expect((await admin.hosts.release('n2')).hosts).toMatchObject([{ drained: null }, { drained: null }]);
  });
});
