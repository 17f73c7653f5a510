import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { exitCodeOf } from '../../../../cli/lab/scenarios/exit-code-of-runs.ts';
import { passedRun, violatedRun } from '../../../lab/report/run-results.ts';
import { runCli } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { onPlatform, temporaryDirectoryVariable } from '../../../windows.ts';

async function kontiki(...args: string[]) {
  const { code, out, err } = await runCli(args);
  const lines = err.trimEnd().split('\n');
  return { code, first: lines[0], last: lines.at(-1), out };
}

it.each([
  ['run baseline --world mars', '--world: found "mars", expected simulated or processes'],
  ['run baseline --toxiproxy http://localhost:1', '--toxiproxy: requires --world processes'],
  [
    'run baseline --world processes --toxiproxy nowhere',
    '--toxiproxy: found "nowhere", expected the URL of the Toxiproxy API, such as http://localhost:8474',
  ],
  [
    'run baseline --world processes --replica n2',
    '--replica: found "n2", expected <id>=<folder of another build>',
  ],
  [
    'run baseline --world processes --replica n2=/nowhere',
    '--replica n2: found no build in /nowhere, expected an installed package or a built clone of Kontiki',
  ],
  [
    'run baseline --world processes --jobs 2',
    '--jobs: found 2, expected 1: parallel runs on real processes would slow each other down',
  ],
  [
    'parity baseline --longest soon',
    '--longest: found "soon", expected a duration with its unit, such as 150ms, 1.5s, 30s or 2m',
  ],
  ['soak --time 3s', '--time: found "3s", expected 20s to 24h, such as 10m'],
  ['soak --time 25h', '--time: found "25h", expected 20s to 24h, such as 10m'],
  ['soak --seed x', '--seed: found "x", expected a non-negative integer'],
])('`kontiki %s` reports the invalid option, and runs nothing', async (commandLine, problem) => {
  expect(await kontiki(...commandLine.split(' '))).toMatchObject({ code: 2, first: problem });
});

it('`kontiki run --replica` refuses a folder without a runnable Kontiki build before any scenario runs', async () => {
  const folder = temporaryFolder();
  for (const part of ['', 'storage', 'transport']) {
    mkdirSync(join(folder, 'dist/src', part), { recursive: true });
    writeFileSync(join(folder, 'dist/src', part, 'index.js'), '');
  }
  const expected = 'expected a build of Kontiki with its dependencies installed';
  const run = () => kontiki('run', 'baseline', '--world', 'processes', '--replica', `n2=${folder}`);
  expect((await run()).first).toBe(
    `--replica n2: the build in ${folder} cannot be run (it is another program): ${expected}`,
  );
  writeFileSync(join(folder, 'dist/src/index.js'), "require('not-installed');");
  expect((await run()).first).toBe(
    `--replica n2: the build in ${folder} cannot be run (Cannot find module 'not-installed'): ${expected}`,
  );
});

it.each(['pause', 'suspend'])(
  'on Windows, a scenario with a %s fault does not start on real processes',
  async (kind) => {
    const file = join(temporaryFolder(), 'stops.yaml');
    writeFileSync(file, `name: stops\nduration: 3s\ntimeline: [{ at: 1s, for: 1s, ${kind}: leader }]`);
    const reason = `it has a \`${kind}\` fault, and Windows has no signal that pauses a process`;
    expect(await onPlatform('win32', () => kontiki('run', file, '--world', 'processes'))).toMatchObject({
      code: 2,
      first: `--world processes: scenario stops cannot run, because ${reason}. Run it in the simulator.`,
    });
    const { out } = await onPlatform('win32', () => kontiki('parity', file));
    expect(out).toBe(`skipped  stops: ${reason}\n\nnothing was compared\n`);
  },
);

it('`kontiki soak` exits with 3 and suggests setting TMPDIR if the temporary directory is missing', async () => {
  vi.stubEnv(temporaryDirectoryVariable, join(temporaryFolder(), 'none'));
  try {
    const { code, first, last } = await kontiki('soak', '--time', '20s');
    expect([code, first]).toEqual([3, expect.stringContaining('injecting faults into real processes for')]);
    expect(last).toMatch(
      /^cannot create the run's directory in .*none \(ENOENT.*\): set TMPDIR \(TEMP on Windows\) to a writable directory$/,
    );
  } finally {
    vi.unstubAllEnvs();
  }
});

it('the exit code is 4 if a run was inconclusive because the machine was overloaded, but 1 for a violation or any other inconclusive run', () => {
  const violation = {
    checker: 'recovery-within',
    message: 'late',
    atMs: 1,
    undecided: true,
  } as const;
  const busy = violatedRun({ world: 'processes', violation: { ...violation, withheld: true } });
  expect(exitCodeOf([passedRun(), busy])).toBe(4);
  expect(exitCodeOf([busy, violatedRun()])).toBe(1);
  const idle = { ...violation, withinMs: 5 };
  expect(exitCodeOf([violatedRun({ world: 'processes', violation: idle })])).toBe(1);
});
