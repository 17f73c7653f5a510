import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';

const root = join(import.meta.dirname, '../..');
const run = (...args: string[]) => spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' });

it('the scheduled workflow runs every campaign', () => {
  const { jobs } = parse(readFileSync(join(root, '.github/workflows/campaigns.yml'), 'utf8'));
  const names = run('dist/tools/campaign.js', '--help').stdout.match(/(?<=^ {2})\w+/gm);
  expect(jobs.campaign.strategy.matrix.name).toEqual(names);
});

it('`npm run test:fuzzer` passes its options to vitest, and then runs nothing else', () => {
  const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  // A nested `npm run campaign` would take the options for its own.
  expect(scripts['test:fuzzer']).toBe(`${scripts.campaign} fuzzer`);
  const { status, stdout } = run('dist/tools/campaign.js', 'fuzzer', '--help');
  expect(stdout).toMatch(/^vitest\//m);
  expect(stdout).not.toContain('with the mutant');
  expect(status).toBe(0);
});

it.each([
  ['dist/tools/campaign.js etcd --help', 0, 'Usage: npm run campaign etcd -- [options]'],
  ['dist/tools/campaign.js sequel', 2, 'There is no campaign "sequel"'],
  ['dist/tools/quick.js --since no-such-branch', 2, 'no common ancestor with "no-such-branch"'],
  ['dist/bench/main.js --help', 0, 'breadth'],
  ['dist/bench/main.js --fast', 2, "unknown option '--fast'"],
  ['dist/bench/main.js constructor', 2, 'unknown section constructor'],
])('%s exits with code %i', (command, code, text) => {
  const { status, stdout, stderr } = run(...command.split(' '));
  expect(stdout + stderr).toContain(text);
  expect(status).toBe(code);
});
