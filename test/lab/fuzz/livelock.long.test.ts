import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { scratchFolder } from '../../../cli/scratch-folder.ts';
import type { Mutant } from '../../../lab/kontiki-tests/zoo/mutant.ts';
import { livelockMutants } from '../../../lab/kontiki-tests/zoo/mutants/consensus/livelocks.ts';
import { plant } from '../../../lab/kontiki-tests/zoo/plant.ts';
import { packageFolder } from '../../../src/tooling/package.ts';

const storm = livelockMutants.find(({ name }) => name === 'heartbeat-storm') as Mutant;

/** Plants a mutant, and lowers one limit of the fuzzer so that the test does not take a minute. */
function mutatedCli(mutant: Mutant, file: string, limit: RegExp, lowered: string) {
  const copy = scratchFolder(join(packageFolder, '.kontiki'), 'livelock-', 'a mutated copy of the build');
  onTestFinished(() => rmSync(copy, { recursive: true, force: true }));
  plant(mutant, join(packageFolder, 'dist'), copy);
  const code = readFileSync(join(copy, file), 'utf8');
  expect(code).toMatch(limit);
  writeFileSync(join(copy, file), code.replace(limit, lowered));
  const kontiki = (line: string) =>
    spawnSync(process.execPath, ['cli/main.js', ...line.split(' ')], { cwd: copy, encoding: 'utf8' });
  return { copy, kontiki };
}

it('a message storm ends as a violation, which the saved and the merged scenario reproduce', () => {
  const { copy, kontiki } = mutatedCli(
    storm,
    'lab/kontiki-tests/fuzz/run-candidate.js',
    /(?<=EVENTS_PER_RUN_MAX = )[\d_]+/,
    '10_000',
  );
  const fuzz = kontiki(
    'fuzz --seed 1 --jobs 1 --time 10m --fail-fast --no-shrink --out found --json one.json',
  );
  expect(fuzz.stdout).toMatch(
    /VIOLATION events-at-most, .* 1 time in total\n {2}livelock: .* 10000 events\n/,
  );
  expect(fuzz.status).toBe(1);

  const [, command = ''] = /not shrunk: kontiki (.*)/.exec(fuzz.stdout) ?? [];
  const run = kontiki(`${command} --no-report`);
  expect([run.status, run.stdout]).toEqual([1, expect.stringContaining('within 10000 events')]);

  expect(kontiki('merge one.json --out merged').status).toBe(1);
  const saved = (folder: string): string[] =>
    readdirSync(join(copy, folder)).map((name) => readFileSync(join(copy, folder, name), 'utf8'));
  expect(saved('merged')).toEqual(saved('found'));
});

it('an endless loop in the core ends as a violation, even with one job', () => {
  const edits = [{ find: 'state.lastRound += 1;', plant: 'while (true);' }];
  const { kontiki } = mutatedCli(
    { ...storm, edits },
    'lab/kontiki-tests/fuzz/worker-pool.js',
    /(?<=cpuMsMax: )[\d_]+/,
    '2_000',
  );
  const { status, stdout } = kontiki('fuzz --seed 1 --jobs 1 --runs 1 --out found');
  expect(stdout).toMatch(/VIOLATION watchdog, .*\n.* within 2 s of CPU time\n {2}not shrunk: kontiki run /);
  expect(status).toBe(1);
});
