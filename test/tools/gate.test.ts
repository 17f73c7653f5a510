import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { temporaryFolder } from '../support/folders.ts';

const root = join(import.meta.dirname, '../..');

/** Stands for every program that the gate calls. It records its command line, and fails if that matches $FAILING. */
const PROGRAM = `#!/usr/bin/env bash
case $2 in
  *package.json*) exec "$REAL_NODE" "$@" ;;
esac
line="\${0##*/} $*"
echo "$line" >>calls
[[ $line =~ $FAILING ]] || { echo PASSED; exit; }
[[ $line != *vitest* ]] || printf '# it timed out\\ntest/one.test.ts\\ntest/two.test.ts\\n' >"$GATE_FAILED_FILES"
exit "$CODE"`;

/** Bash imports this variable as a function, which hides every Chromium on the PATH. */
const WITHOUT_CHROMIUM = { 'BASH_FUNC_command%%': '() { [[ $* != *chromium* ]] && builtin command "$@"; }' };

function gate(args, env = {}) {
  const folder = temporaryFolder();
  for (const path of ['.ci/run', '.ci/steps.sh', '.ci/regression', 'package.json'])
    cpSync(join(root, path), join(folder, path));
  for (const path of ['bin', 'test', 'scenarios/found/one-seed'])
    mkdirSync(join(folder, path), { recursive: true });
  for (const name of ['node', 'npm', 'npx', 'chromium', 'nginx', 'promtool'])
    writeFileSync(join(folder, 'bin', name), PROGRAM, { mode: 0o755 });
  writeFileSync(join(folder, 'scenarios/found/one-seed/bug.yaml'), '# Seed 13 fails without the fix.');
  writeFileSync(join(folder, 'calls'), '');
  const defaults = { REAL_NODE: process.execPath, FAILING: '^$', CODE: '1' };
  const { status, stdout } = spawnSync('bash', [join(folder, '.ci/run'), ...args], {
    encoding: 'utf8',
    env: { PATH: `${folder}/bin:${process.env.PATH}`, ...defaults, ...env },
  });
  const calls = readFileSync(join(folder, 'calls'), 'utf8').split('\n').filter(Boolean);
  return { status, calls, summary: stdout.split('==== summary')[1] };
}

describe.skipIf(process.platform === 'win32')('the gate', () => {
  it('builds once, and its full form includes the short one', () => {
    const [short, full] = [gate([]), gate(['full'])];
    expect([short.status, full.status]).toEqual([0, 0]);
    expect(full.calls).toEqual(expect.arrayContaining(short.calls));
    expect(full.calls.filter((call) => call.includes('build'))).toHaveLength(1);
    expect(full.summary).toMatch(/^long-rest +the other slow tests +\d+ +passed$/m);
    expect(short.summary).not.toContain('long-rest');
  });

  it('has a job in the workflow for each stage of its full form', () => {
    const { jobs } = parse(readFileSync(join(root, '.github/workflows/ci.yml'), 'utf8'));
    const stages = gate(['full']).summary.match(/^[a-z-]+(?= +\d+$)/gm);
    expect(['install', ...jobs.gate.strategy.matrix.stage]).toEqual(stages);
  });

  it('reports the failures of all stages and background steps, each with its command', () => {
    const FAILING = 'tsconfig.json|biome|long-core|compare-releases|bug.yaml';
    const { status, summary } = gate([], { FAILING, KONTIKI_SEED: '7' });
    expect(status).toBe(1);
    expect(summary.match(/(?<=^KONTIKI_SEED=7 ).*/gm)).toEqual([
      'npx --no-install tsc -p tsconfig.json --noEmit',
      'npx --no-install biome ci .',
      'node --env-file=test/built.env node_modules/vitest/vitest.mjs run test/one.test.ts',
      'node --env-file=test/built.env node_modules/vitest/vitest.mjs run test/two.test.ts',
      'nice -n 19 node --throw-deprecation dist/tools/compare-releases/main.js --gate',
      'nice -n 19 .ci/regression scenarios/found/one-seed/bug.yaml',
    ]);
    expect(summary).toMatch(/^# it timed out\n.* test\/one.test.ts$/m);
    expect(summary).toMatch(/^scenarios +the shipped scenarios .* passed$/m);
  });

  it('runs the command line and the tests so that a deprecated API fails them', () => {
    const commands = gate(['full']).calls.filter((call) => call.includes('dist/cli/main.js'));
    expect(commands).toContainEqual(expect.stringContaining(' fuzz '));
    expect(commands.filter((call) => !call.startsWith('node --throw-deprecation '))).toEqual([]);
    expect(process.throwDeprecation).toBe(true);
  });

  it('ends after a failed installation', () => {
    expect(gate([], { FAILING: 'npm ci' })).toMatchObject({ status: 1, calls: ['npm ci --ignore-scripts'] });
  });

  it('accepts the exit code of a busy machine only from real processes', () => {
    expect(gate(['processes'], { FAILING: 'soak', CODE: '4' }).status).toBe(0);
    expect(gate(['processes'], { FAILING: 'soak' }).status).toBe(1);
    expect(gate(['processes'], { FAILING: 'fuzz', CODE: '4' }).status).toBe(1);
  });

  it('skips a stage that lacks its program, unless the stage was named', () => {
    const summary = expect.stringContaining('Skipped: the stage browser');
    expect(gate(['full'], WITHOUT_CHROMIUM)).toMatchObject({ status: 0, summary });
    expect(gate(['browser'], WITHOUT_CHROMIUM)).toMatchObject({ status: 1, summary });
  });

  it('runs nothing if a name is unknown', () => {
    expect(gate(['check', 'tests'])).toMatchObject({ status: 2, calls: [] });
  });
});
