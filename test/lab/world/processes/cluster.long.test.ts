import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { startTimeOf } from '../../../../lab/worlds/world/processes/process-start-time.ts';
import type { RunResult } from '../../../../lab/worlds/world/results/run-result.ts';
import { previousRelease } from '../../../../tools/releases.ts';
import { releaseFolder } from '../../../promises/libraries.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { isWindows, temporaryDirectoryVariable } from '../../../windows.ts';

const PROGRAM = join(import.meta.dirname, '../../../../dist/cli/main.js');
/** Signal 0 would also find a zombie, but Windows has none. */
function isAlive(pid: number): boolean {
  if (!isWindows) return startTimeOf(pid) !== null;
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

const SCENARIO = `
name: real
cluster: {replicas: 3, spares: 1, election-timeout: 500ms..1000ms, heartbeat: 100ms}
workload: {clients: 4, operations-per-second: 40}
duration: 8s
timeline:
  - {at: 1s, for: 1500ms, partition: leader}
  - {at: 3500ms, for: 500ms, crash: {on: all, power: true}}
  - {at: 6s, membership: {add: n4}}
`;

function startRunner(folder: string, ...args: string[]) {
  const file = join(folder, 'real.yaml');
  writeFileSync(file, SCENARIO);
  const runner = spawn(process.execPath, [PROGRAM, 'run', file, '--world', 'processes', ...args], {
    env: { ...process.env, [temporaryDirectoryVariable]: folder },
    stdio: 'ignore',
  });
  return runner;
}

/** Lists the run directories that remain in `folder`. */
const runFolders = (folder: string) => readdirSync(folder).filter((name) => name.startsWith('kontiki-run-'));

it('a cluster of real processes survives a partition, a power loss and the addition of a member', async () => {
  const folder = temporaryFolder();
  const json = join(folder, 'results.json');
  const runner = startRunner(folder, '--json', json);
  const [code] = await once(runner, 'exit');
  const { results } = JSON.parse(readFileSync(json, 'utf8')) as { results: RunResult[] };
  const [result] = results;
  if (!result) throw new Error('the results file contains no run');
  expect(result.injections.map(({ what }) => what.split(':')[0])).toEqual([
    'partition',
    'power cut',
    'membership',
  ]);
  expect(result.operations.acknowledged).toBeGreaterThan(100);
  // With other tests running, the host may be too busy to meet the scenario's time limits.
  if (result.violation !== null) expect(result.violation).toMatchObject({ undecided: true });
  expect([code, runFolders(folder)]).toEqual(result.violation === null ? [0, []] : [4, [expect.any(String)]]);
});

it('a total loss stops real processes, and the settings that TCP hides are listed as without effect', async () => {
  const folder = temporaryFolder();
  const [file, json] = [join(folder, 'loss.yaml'), join(folder, 'results.json')];
  writeFileSync(
    file,
    `duration: 4s
timeline:
  - {at: 100ms, for: 100ms, network: {on: n1, loss: 20%, duplicate: 5%}}
  - {at: 300ms, for: 100ms, network: {on: n2, latency: 2ms, loss: 99%}}
  - {at: 1s, for: 2s, network: {on: all, loss: 100%}}`,
  );
  const runner = spawn(process.execPath, [PROGRAM, 'run', file, '--world', 'processes', '--json', json], {
    env: { ...process.env, [temporaryDirectoryVariable]: folder },
    stdio: 'ignore',
  });
  await once(runner, 'exit');
  const [result] = (JSON.parse(readFileSync(json, 'utf8')) as { results: RunResult[] }).results;
  const why = 'TCP hides duplicates, and any loss below 100%';
  expect(result).toMatchObject({
    injections: [
      { what: 'network: latency 2..2 ms around n2' },
      { what: 'network: loss 100% around n1, n2, n3' },
    ],
    withoutEffect: [
      { what: 'network: loss 20%, duplicates 5% around n1', why },
      { what: 'network: loss 99% around n2', why },
    ],
  });
  expect(result?.longestUnavailableMs).toBeGreaterThan(1500);
  // With other tests running, the host may be too busy to meet the scenario's time limits.
  if (result?.violation !== null) expect(result?.violation).toMatchObject({ undecided: true });
});

it('`--replica` runs one replica with the previous release', async (context) => {
  const release = await releaseFolder(previousRelease, context);
  const folder = temporaryFolder();
  const [file, json] = [join(folder, 'mixed.yaml'), join(folder, 'results.json')];
  writeFileSync(file, 'duration: 2s\n');
  const args = [PROGRAM, 'run', file, '--world', 'processes', '--json', json, '--replica', `n1=${release}`];
  await once(
    spawn(process.execPath, args, {
      env: { ...process.env, [temporaryDirectoryVariable]: folder },
      stdio: 'ignore',
    }),
    'exit',
  );
  const [result] = (JSON.parse(readFileSync(json, 'utf8')) as { results: RunResult[] }).results;
  // With other tests running, the host may be too busy to meet the scenario's time limits.
  if (result?.violation !== null) expect(result?.violation).toMatchObject({ withheld: true });
  expect(result?.operations.acknowledged).toBeGreaterThan(0);
});

it('the log size limit is also checked for replicas that run a different version of Kontiki than the test runner', async () => {
  const folder = temporaryFolder();
  const root = join(import.meta.dirname, '../../../..');
  // Put the build inside the project, so that it resolves the same packages.
  const build = temporaryFolder(join(root, '.kontiki'));
  cpSync(join(root, 'dist', 'src'), join(build, 'dist', 'src'), { recursive: true });
  const file = join(folder, 'bound.yaml');
  writeFileSync(file, 'duration: 5s\nworkload: {mix: {write: 1}}\nexpect: {log-at-most: 20}\n');
  const json = join(folder, 'results.json');
  const others = ['n1', 'n2', 'n3'].flatMap((id) => ['--replica', `${id}=${build}`]);
  const args = [PROGRAM, 'run', file, '--world', 'processes', '--json', json, ...others];
  const runner = spawn(process.execPath, args, {
    env: { ...process.env, [temporaryDirectoryVariable]: folder },
    stdio: 'ignore',
  });
  expect((await once(runner, 'exit'))[0]).toBe(1);
  const { results } = JSON.parse(readFileSync(json, 'utf8')) as { results: RunResult[] };
  const [{ violation, checkers, notExpressed } = {}] = results as Partial<RunResult>[];
  expect(violation?.message).toMatch(/^the log of n\d has \d+ entries/);
  expect(checkers?.filter(({ passed }) => !passed).map(({ name }) => name)).toEqual(['log-bounded']);
  expect(checkers?.map(({ name }) => name)).not.toContain('core-invariants');
  expect(notExpressed?.join()).toContain('n1, n2, n3');
});

it("the replica processes and the run's directory are cleaned up after the test runner is killed", async () => {
  const folder = temporaryFolder();
  const runner = startRunner(folder);
  // Every line of a replica's log contains its pid.
  const pids = () =>
    runFolders(folder).flatMap((run) =>
      ['n1', 'n2', 'n3'].flatMap((id) => {
        const pid = /"pid":(\d+),/.exec(readFileSync(join(folder, run, id, 'log'), 'utf8'))?.[1];
        return pid === undefined ? [] : [Number(pid)];
      }),
    );
  await expect.poll(pids, { timeout: 30_000 }).toHaveLength(3);
  const replicas = pids();
  const alive = () => replicas.filter(isAlive);
  expect(alive()).toEqual(replicas);
  runner.kill('SIGKILL');
  await expect.poll(alive, { timeout: 30_000 }).toEqual([]);
  await expect.poll(() => runFolders(folder), { timeout: 30_000 }).toEqual([]);
});
