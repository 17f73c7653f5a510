import { readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { SessionToken } from 'kontiki';
import { expect, it } from 'vitest';
import { connectSqlite, sqliteDriverName } from '../../../bench/support/sqlite-driver.ts';
import { kontiki as runCommand } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { current, type Library, loadRelease } from '../libraries.ts';
import { outcomesAfter, Recording } from '../recordings.ts';
import { adapters, type WorkloadName } from '../workloads.ts';
import { expectSameReplay, type Replay } from './same-replay.ts';

// 0.2.0 recorded the first formats of the SQLite and Level adapters, of coordination and of audit reports.

interface RecordedReplica extends Replay {
  readonly snapshotIndex: number;
  /** The last entry that the state directory reflects. */
  readonly stateIndex: number | null;
  readonly tokens: SessionToken[];
}

const recording = new Recording('0.2.0', 'directories');
const recorded: { sqliteDriverName: string; replicas: Record<WorkloadName, RecordedReplica> } =
  recording.recorded;

async function replayIn(kontiki: Library, name: WorkloadName, folder: string): Promise<Replay> {
  const replica = await adapters.openReplica(kontiki, name, folder, connectSqlite);
  try {
    const contents = await adapters.contentsOf(kontiki, name, replica, recorded.replicas[name].tokens);
    return { contents, outcomes: replica.outcomes };
  } finally {
    await replica.node.close();
  }
}

async function replay(kontiki: Library, name: WorkloadName, from: 'snapshot' | 'state'): Promise<Replay> {
  const folder = recording.copyOf(name);
  if (from === 'snapshot') await rm(join(folder, 'state'), { recursive: true, force: true });
  return replayIn(kontiki, name, folder);
}

function recordedReplay(name: WorkloadName, from: 'snapshot' | 'state'): Replay {
  const { contents, outcomes, snapshotIndex, stateIndex } = recorded.replicas[name];
  const start = (from === 'state' ? stateIndex : null) ?? snapshotIndex;
  return { contents, outcomes: outcomesAfter(outcomes, start) };
}

it.for([
  { name: 'sqlite', from: 'state' },
  { name: 'sqlite', from: 'snapshot' },
  { name: 'level', from: 'state' },
  { name: 'level', from: 'snapshot' },
  { name: 'coordination', from: 'snapshot' },
] as const)(
  'the log of $name replays from its $from with the same results, refusals, events and digest',
  async ({ name, from }, context) => {
    const isAlike = name !== 'sqlite' || sqliteDriverName === recorded.sqliteDriverName;
    const inRelease = async () => replay(await loadRelease('0.2.0', context), name, from);
    await expectSameReplay(
      await replay(current, name, from),
      recordedReplay(name, from),
      isAlike ? null : inRelease,
    );
  },
);

it('a backup of 0.2.0 becomes a cluster with its version, timers, events and sessions', async () => {
  const folder = temporaryFolder();
  await rename(await recording.restore('level.backup'), join(folder, 'raft'));
  const { contents } = await replayIn(current, 'level', folder);
  expect(contents).toMatchObject(recorded.replicas.level.contents);
});

async function kontiki(...words: string[]): Promise<string> {
  const { code, out, err } = await runCommand(...words);
  expect(code, err).toBe(0);
  return out;
}

it('an audit report of 0.2.0 is valid, and `verify --json` still prints its findings', async () => {
  const file = join(recording.folder, 'audit-report.json');
  await kontiki('check-report', file, '--public-key', join(recording.folder, 'audit.pub'));

  const folder = recording.copyOf('.');
  const [backup, directory] = [join(folder, 'level.backup'), join(folder, 'sqlite', 'raft')];
  const report = JSON.parse(await readFile(file, 'utf8'));
  const { files: _, ...findings } = report.directories[0];
  expect(JSON.parse(await kontiki('verify', backup, directory, '--json'))).toMatchObject({
    backups: [{ ...report.backups[0], file: backup }],
    directories: [{ ...findings, directory }],
  });
});
