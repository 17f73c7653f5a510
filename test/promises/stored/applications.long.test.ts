import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { JobProblem, JobRun } from 'kontiki/coordination';
import { describe, expect, it } from 'vitest';
import {
  connectSqlite as connect,
  sqliteDriverName as driver,
} from '../../../bench/support/sqlite-driver.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { closedLater, current, type Library, loadRelease } from '../libraries.ts';
import { outcomesAfter, Recording } from '../recordings.ts';
import { openHosts, openReplica, readService, startService, withUtf8, writeService } from '../workloads.ts';
import { expectSameReplay, type Replay } from './same-replay.ts';

// Every release since 0.3.0 recorded the same applications: SQL, the SQLite adapter, coordination, a service and hosts.

type Name = 'database' | 'database-log' | 'sqlite' | 'coordination';
type Start = 'state' | 'snapshot' | 'beginning';

describe.for(Recording.since('0.3.0', 'directories'))('$release', (recording) => {
  const asRecorded = (kontiki: Library): Library =>
    recording.release === '0.3.0' ? kontiki : withUtf8(kontiki);
  const recorded: {
    driver: string;
    replicas: Record<Name, Replay & { snapshotIndex: number; stateIndex: number }>;
    service: { contents: object; lastRun: { scheduledFor: number; token: number } };
  } = recording.recorded;

  async function replay(kontiki: Library, name: Name, from: Start): Promise<Replay> {
    const folder = recording.copyOf(name);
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
    return { contents, outcomes: outcomesAfter(outcomes, from === 'state' ? stateIndex : snapshotIndex) };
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
      const isAlike = driver === recorded.driver || name === 'coordination';
      const inRelease = async () => replay(await loadRelease(recording.release, context), name, from);
      await expectSameReplay(
        await replay(current, name, from),
        recordedReplay(name, from),
        isAlike ? null : inRelease,
      );
    },
  );

  it.for(['kept', 'lost'])(
    'a service whose database is %s has its keys, rows and stamps',
    async (database) => {
      const folder = recording.copyOf('service');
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
      await startService(asRecorded(current), recording.copyOf('service'), {
        driver,
        migrations: 3,
        coordinator,
      }),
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
    const [admin, ...hosts] = await openHosts(current, recording.copyOf('hosts'));
    for (const one of [...hosts, admin]) closedLater(one);
    expect((await admin.hosts.list()).hosts).toMatchObject([
      { zone: 'zone-of-n1', drained: null },
      { zone: 'zone-of-n2', drained: 'replicas' },
    ]);
    expect((await admin.hosts.release('n2')).hosts).toMatchObject([{ drained: null }, { drained: null }]);
  });
});
