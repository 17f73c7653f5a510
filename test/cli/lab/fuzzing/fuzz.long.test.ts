import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { exitCode } from '../../../../cli/exit-code.ts';
import { runProgram } from '../../../../cli/program.ts';
import { runCandidate } from '../../../../lab/kontiki-tests/fuzz/run-candidate.ts';
import { probes } from '../../../../lab/kontiki-tests/fuzz/situations.ts';
import { workerPool } from '../../../../lab/kontiki-tests/fuzz/worker-pool.ts';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { kontiki, noRunner } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';

it('fuzz reports all invalid options at once', async () => {
  const { code, err } = await kontiki(
    'fuzz',
    '--time',
    'soon',
    '--seed',
    'x',
    '--jobs',
    '0',
    '--shard',
    '3/2',
  );
  expect(code).toBe(exitCode.badInput);
  expect(err).toContain('--time: found "soon", expected a duration');
  expect(err).toContain('--seed: found "x", expected an integer');
  expect(err).toContain('--jobs: found "0", expected an integer from 1');
  expect(err).toContain('--shard: found "3/2", expected <part>/<total>');
});

it('`kontiki fuzz` runs random scenarios, and prints the injected faults and the command that repeats the same runs', async () => {
  const folder = join(temporaryFolder(), 'found');
  const { code, out } = await kontiki('fuzz', '--runs', '16', '--seed', '5', '--jobs', '1', '--out', folder);
  expect(out).toMatch(
    /^16 runs, \d+ inconclusive, .* of virtual time, 0 kinds of violation; faults injected: \d+ /,
  );
  expect(out).toContain('kontiki fuzz --seed 5 --runs 16');
  expect(out).toMatch(/^no run had these features, which any 100 runs include: [\w -]+(, [\w -]+)*$/m);
  expect(code).toBe(exitCode.ok);
  expect(() => readdirSync(folder)).toThrow();
});

it('`kontiki fuzz --focus` lists the situations of the feature, and recording them changes no event', async () => {
  const options = ['--runs', '2', '--seed', '1', '--jobs', '2', '--out', temporaryFolder()];
  const { out } = await kontiki('fuzz', '--focus', 'persistence', '--situations', ...options);
  expect(out).toMatch(/^ +[12] +\d+\.0% {2}persistence: a command is refused after it has written$/m);
  expect(out).toContain('--runs 2 --focus persistence');
  const scenario = parseScenario({
    text: 'workload: {sessions: true, lost-answers: 10%}\nduration: 2s\ntimeline: [{at: 1s, for: 1s, partition: leader}]',
    file: 'short.yaml',
  });
  const pool = workerPool(2, undefined, probes);
  const [probed] = await pool.runAll([{ scenario, seed: 1 }]).finally(() => pool.close());
  expect(probed?.situations).toContain('sessions: a retry gets the stored result');
  expect(probed?.digest).toBe((await runCandidate({ scenario, seed: 1 })).digest);
});

it('`kontiki fuzz --machine` finds a non-deterministic state machine, and refuses a module path that does not exist', async () => {
  const folder = temporaryFolder();
  const file = join(folder, 'counter.mjs');
  const fastCheck = import.meta.resolve('fast-check');
  writeFileSync(
    file,
    `import * as fc from ${JSON.stringify(fastCheck)};
    const stateMachine = () => ({ total: 0, apply(n) { return (this.total += n) * Math.random(); }, query() { return this.total; } });
    export default { stateMachine, commands: fc.integer() };`,
  );
  const { code, out } = await kontiki('fuzz', '--machine', file, '--time', '2s', '--out', folder);
  expect(code).toBe(exitCode.violation);
  expect(out).toContain('calls Math.random()');
  const other = await kontiki('fuzz', '--machine', join(folder, 'none.mjs'));
  expect(other.code).toBe(exitCode.badInput);
  expect(other.err).toContain('expected a module whose default export');
});

it('fuzz --machine draws more than 200 sequences if it has the time', async () => {
  const file = join(temporaryFolder(), 'late.mjs');
  writeFileSync(
    file,
    `import * as fc from ${JSON.stringify(import.meta.resolve('fast-check'))};
    let drawn = 0;
    const queries = fc.nat().map(() => ++drawn);
    const stateMachine = () => ({ last: 0, apply() {}, query(n) { if (n > 700) this.last = n; } });
    export default { stateMachine, commands: fc.nat(), queries, runs: 0 };`,
  );
  const { out } = await kontiki('fuzz', '--machine', file, '--time', '10m', '--seed', '1');
  expect(Number(/Found after (\d+) sequences/.exec(out)?.[1])).toBeGreaterThan(200);
});

it('fuzz --machine prints progress while it runs', async () => {
  const file = join(temporaryFolder(), 'counter.mjs');
  const fastCheck = import.meta.resolve('fast-check');
  writeFileSync(
    file,
    `import * as fc from ${JSON.stringify(fastCheck)};
    const stateMachine = () => ({ total: 0, apply(n) { return (this.total += n); }, query() { return this.total; } });
    export default { stateMachine, commands: fc.nat() };`,
  );
  const machine = testMachine();
  machine.now = () => (machine.nowMs += 10_000);
  const code = await runProgram(
    ['fuzz', '--machine', file, '--runs', '1', '--time', '5m'],
    machine,
    noRunner,
  );
  expect(code).toBe(exitCode.ok);
  expect(machine.errors.at(-1)).toMatch(
    /^fuzzing for \d+\.0 s so far, [\d,]+ state machine instances created\n$/,
  );
});

it('`kontiki fuzz --machine` reports invalid input if the given module exports invalid options', async () => {
  const file = join(temporaryFolder(), 'options.mjs');
  const arbitrary = '{ generate() {} }';
  writeFileSync(file, `export default { stateMachine: () => ({}), commands: ${arbitrary}, replicas: 99 };`);
  const { code, err } = await kontiki('fuzz', '--machine', file, '--time', '2s');
  expect([code, err]).toEqual([2, expect.stringContaining('replicas: expected an integer from 1 to 9')]);
});

it('replay prints the events between --from and --until, and refuses invalid arguments', async () => {
  const file = join(temporaryFolder(), 'crash.yaml');
  writeFileSync(file, 'duration: 4s\ntimeline:\n  - {at: 1s, for: 2s, crash: leader}\n');
  const { code, out } = await kontiki('replay', file, '--seed', '3', '--from', '1s', '--until', '4.5s');
  expect(code).toBe(exitCode.ok);
  expect(out).toMatch(/\d+\.\d{3} ms {2}n\d is killed/);
  expect(out).toMatch(/ n\d: leader .*leader=n\d/);
  const moments = [...out.matchAll(/^(\d+\.\d+) ms/gm)].map(([, ms]) => Number(ms));
  expect(Math.min(...moments)).toBeGreaterThanOrEqual(1_000);
  expect(Math.max(...moments)).toBeLessThan(4_600);
  expect(out.trimEnd().split('\n').at(-1)).toMatch(/^n\d \w+ term=/);
  const refused = await kontiki('replay', join(file, 'x'), '--from', 'now');
  expect(refused.code).toBe(exitCode.badInput);
  expect(refused.err).toMatch(/no such file[\s\S]*--from: found "now"/);
});

it('replay refuses an --until that is not later than --from', async () => {
  const from5s = ['replay', 'baseline', '--from', '5s'];
  for (const until of ['2s', '5000ms']) {
    const { code, out, err } = await kontiki(...from5s, '--until', until);
    expect([code, out]).toEqual([exitCode.badInput, '']);
    expect(err).toContain(`--until: found "${until}", expected a later time than --from 5s\n`);
  }
  const { err } = await kontiki(...from5s, '--until', 'soon');
  expect(err.match(/--until/g)).toHaveLength(1);
});
