import { cp, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { SessionToken } from 'kontiki';
import { expect, it, type TestContext } from 'vitest';
import { connectSqlite, sqliteDriverName } from '../../bench/support/sqlite-driver.ts';
import { runProgram } from '../../cli/program.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import {
  contentsOf,
  current,
  type FullLibrary,
  fixtures,
  type Outcomes,
  openReplica,
  release0_2_0,
  type WorkloadName,
} from './0.2.0-workloads.ts';
import { temporaryFolder } from './check-directories.ts';

// Data that 0.2.0 stored opens completely, and its log replays as it first did (docs/promises.md).

interface Replay {
  readonly outcomes: Outcomes;
  /** The data, events, digest, versions and timers, and the answers that the sessions keep. */
  readonly contents: object;
}

interface RecordedReplica extends Replay {
  readonly snapshotIndex: number;
  /** The last entry that the state directory reflects. */
  readonly stateIndex: number | null;
  readonly tokens: readonly SessionToken[];
}

const directories = join(fixtures, 'directories');
const recorded: { sqliteDriverName: string; replicas: Record<WorkloadName, RecordedReplica> } = JSON.parse(
  await readFile(join(directories, 'recorded.json'), 'utf8'),
);

async function replayIn(kontiki: FullLibrary, name: WorkloadName, folder: string): Promise<Replay> {
  const replica = await openReplica(kontiki, name, folder, connectSqlite);
  try {
    const contents = await contentsOf(kontiki, name, replica, recorded.replicas[name].tokens);
    return { contents, outcomes: replica.outcomes };
  } finally {
    await replica.node.close();
  }
}

async function replay(kontiki: FullLibrary, name: WorkloadName, from: 'snapshot' | 'state'): Promise<Replay> {
  const folder = await temporaryFolder();
  await cp(join(directories, name), folder, { recursive: true });
  if (from === 'snapshot') await rm(join(folder, 'state'), { recursive: true, force: true });
  return replayIn(kontiki, name, folder);
}

/** Drivers differ in how they treat NUL in a string. With another one, the release itself shows what is expected. */
async function expected(
  context: TestContext,
  name: WorkloadName,
  from: 'snapshot' | 'state',
): Promise<Replay> {
  if (name === 'sqlite' && sqliteDriverName !== recorded.sqliteDriverName)
    return replay(await release0_2_0(context), name, from);
  const { contents, outcomes, snapshotIndex, stateIndex } = recorded.replicas[name];
  const start = (from === 'state' ? stateIndex : null) ?? snapshotIndex;
  const later = Object.entries(outcomes).filter(([index]) => Number(index) > start);
  return { contents, outcomes: Object.fromEntries(later) };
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
    const before = await expected(context, name, from);
    const now = await replay(current, name, from);
    expect(Object.keys(before.outcomes).length).toBeGreaterThan(5);
    expect(now.outcomes).toEqual(before.outcomes);
    expect(now.contents).toMatchObject(before.contents);
  },
);

it('a backup of 0.2.0 becomes a cluster with its version, timers, events and sessions', async () => {
  const folder = await temporaryFolder();
  const out = join(folder, 'restored');
  const members = [{ id: 'n1', address: 'n1:1' }];
  await current.restoreBackup({ backup: join(directories, 'level.backup'), out, members });
  await rename(join(out, 'n1'), join(folder, 'raft'));
  const { contents } = await replayIn(current, 'level', folder);
  expect(contents).toMatchObject(recorded.replicas.level.contents);
});

async function kontiki(...words: string[]): Promise<string> {
  const machine = testMachine();
  const code = await runProgram(words, machine, () => Promise.reject(new Error('nothing is run')));
  expect(code, machine.errors.join('')).toBe(0);
  return machine.printed.join('');
}

it('an audit report of 0.2.0 is valid, and `verify --json` still prints its findings', async () => {
  const file = join(directories, 'audit-report.json');
  await kontiki('check-report', file, '--public-key', join(directories, 'audit.pub'));

  const folder = await temporaryFolder();
  await cp(directories, folder, { recursive: true });
  const [backup, directory] = [join(folder, 'level.backup'), join(folder, 'sqlite', 'raft')];
  const report = JSON.parse(await readFile(file, 'utf8'));
  const { files: _, ...findings } = report.directories[0];
  expect(JSON.parse(await kontiki('verify', backup, directory, '--json'))).toMatchObject({
    backups: [{ ...report.backups[0], file: backup }],
    directories: [{ ...findings, directory }],
  });
});
