import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { runCommand } from '../../../../cli/lab/scenarios/run.ts';
import { parseScenario, runScenario } from '../../../../lab/index.ts';
import { differencesOf } from '../../../../lab/reports/report/comparison/differences.ts';
import { formatMs } from '../../../../lab/reports/report/comparison/figures.ts';
import { percentileOf } from '../../../../lab/reports/report/comparison/latency-histogram.ts';
import { quote } from '../../../../lab/reports/report/replay.ts';
import { originOf } from '../../../../lab/worlds/world/results/run-result.ts';
import { packageVersion } from '../../../../src/tooling/package.ts';
import { itInBrowser } from '../../../browser/browser.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { passedRun } from '../../../lab/report/run-results.ts';
import { noRunner, outcomeOf } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';

const built = fileURLToPath(new URL('../../../../dist/cli/main.js', import.meta.url));
const SMALL = `duration: 2s
workload: {operations-per-second: 20}
timeline:
  - {at: 500ms, for: 1200ms, crash: leader}
`;

function fileWith(text = SMALL, name = 'small.yaml', folder = temporaryFolder()) {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

async function kontiki(...args) {
  const {
    code = 0,
    stdout,
    stderr,
  } = await promisify(execFile)(process.execPath, [built, ...args]).catch((error) => error);
  return { code, out: stdout, err: stderr };
}

const sets = (...options) => options.flatMap((option) => ['--set', option]);
const rowsOf = (printed) =>
  printed.split('\n').filter((line) => /\d (passed|violated|undecided)\b.* (m?s|-) /.test(line));

/** Runs the command with results whose stall is the seed, and whose calls take the seed's time too. */
async function withFakeRuns(args, env = testMachine(), onRun = () => {}) {
  const runner = async (scenario, { seed, onOperations, onProgress }) => {
    onOperations([{ calledAtMs: 0, outcome: { kind: 'ok', atMs: seed } }]);
    env.nowMs += 20_000;
    onProgress?.({ virtualMs: 1, operations: 1 });
    onRun(scenario, seed);
    return passedRun({ ...originOf(scenario), seed, longestCommitStallMs: seed * scenario.cluster.replicas });
  };
  return outcomeOf(await runCommand({ scenarios: [fileWith()], report: false, ...args }, env, runner), env);
}

describe('kontiki run --set', () => {
  it('gives each variant the digest of a file with that value written in', async () => {
    const options = sets('cluster.replicas=3,5', 'timeline.0.crash.power=true', 'timeline[0].for=1s');
    const { out: printed } = await kontiki('run', fileWith(), '--runs', '2', '--json', '-', ...options);
    const { results } = JSON.parse(printed);
    expect(results.map(({ variant, seed }) => [variant['cluster.replicas'], seed])).toEqual([
      ['3', 1],
      ['3', 2],
      ['5', 1],
      ['5', 2],
    ]);
    for (const { variant, seed, digest } of results) {
      const written = `${SMALL.replace('1200ms, crash: leader', '1s, crash: {on: leader, power: true}')}cluster: {replicas: ${variant['cluster.replicas']}}`;
      expect(digest).toBe((await runScenario(parseScenario(written), { seed })).digest);
    }
  });

  it('prints the same table with any number of jobs', async () => {
    const args = ['run', fileWith(), '--runs', '3', ...sets('cluster.replicas=3,5')];
    const run = async (jobs) => (await kontiki(...args, '--jobs', jobs)).out;
    const printed = await run('1');
    expect(rowsOf(printed)).toHaveLength(2);
    expect(await run('3')).toBe(printed);
  });

  it('prints a command that repeats a violation, which replay takes too', async () => {
    const [file, junit] = [fileWith(), join(temporaryFolder(), 'results.xml')];
    const options = sets('timeline.0.crash=[n1],one follower', 'expect.new-leader-within=1ms');
    const { code, out: printed } = await kontiki('run', file, '--no-report', '--junit', junit, ...options);
    expect(code).toBe(1);
    expect(rowsOf(printed).map((row) => /1 \w+/.exec(row.slice(20))[0])).toEqual(['1 violated', '1 passed']);
    expect(printed).toContain(`--seed 1 --set 'timeline.0.crash=[n1]' --set expect.new-leader-within=1ms`);
    expect(printed).toMatch(/timeline\.0\.crash=one follower\n +never checked +new-leader-within/);
    expect(readFileSync(junit, 'utf8')).toContain(
      '<testsuite name="small [timeline.0.crash=[n1] expect.new-leader-within=1ms]"',
    );
    const replayed = await kontiki('replay', file, '--from', '9s', ...sets('expect.new-leader-within=1ms'));
    expect(replayed.out).toContain('new-leader-within at');
    expect((await kontiki('replay', file, ...options)).err).toContain('a replay shows one run');
  });

  it.each([
    [['cluster.replicas'], 'expected PATH=VALUES'],
    [['cluster.replicas='], '--set cluster.replicas: found "", expected the items of a YAML list'],
    [['cluster.replicas=[3'], 'expected the items of a YAML list'],
    [['cluster.replicas=3,3'], 'found 3 twice'],
    [['cluster.replicas=3', 'cluster.replicas=5'], 'give all values in one option'],
    [['cluster.replicas=3,0'], '--set cluster.replicas=0: found 0, expected an integer from 1 to 15'],
    [['cluster.replica=3'], '--set cluster.replica: found the unknown key "replica"'],
    [['__proto__.duration=3s'], 'found the unknown key "__proto__"'],
    [['timeline.1.for=1s'], 'whose items have the numbers 0 to 0'],
    [['duration.ms=1'], 'has a `duration` that is a single value'],
    [
      ['workload.keys=1,2', 'duration=2s,1s'],
      /small\.yaml:4:\d+: timeline\[0\]\.for: .*, with --set duration=1s\n(?!.*timeline)/,
    ],
    [
      ['workload.keys=1,2,3,4,5,6,7,8,9,10,11', 'workload.clients=1,2,3,4,5,6,7,8,9,10'],
      'found 110 combinations',
    ],
  ])('refuses %j before any run', async (set, message) => {
    const env = testMachine();
    expect(await runCommand({ scenarios: [fileWith()], set }, env, noRunner)).toBe(2);
    expect(env.errors.join('')).toMatch(message);
  });

  it.each([
    [{ app: 'a.mjs' }, 'cluster.heartbeat=10ms,20ms', true],
    [{ app: 'a.mjs' }, 'cluster={replicas: 3},{replicas: 5}', false],
    [{ app: 'a.mjs' }, 'network.loss=1%', false],
    [{ command: 'true' }, 'workload.clients=1,2', true],
    [{ command: 'true' }, 'network.loss=1%', true],
    [{ machine: 'a.mjs' }, 'workload={clients: 1}', true],
    [{ machine: 'a.mjs' }, 'cluster.heartbeat=10ms,20ms', false],
    [{ world: 'processes' }, 'cluster.failover.disabled=0%,100%', true],
    [{ world: 'processes' }, 'cluster.hooks.digest=true', true],
    [{ world: 'processes' }, 'cluster.groups=1,2', true],
    [{ world: 'processes' }, 'network.duplicate=5%', true],
    [{ world: 'processes' }, 'cluster.codec=none,gzip', false],
  ])('with %j, %s is refused: %s', async (chosen, option, isRefused) => {
    const env = testMachine();
    await runCommand({ scenarios: [fileWith()], set: [option], seed: 'invalid', ...chosen }, env, noRunner);
    expect(env.errors.join('').includes('this has no effect')).toBe(isRefused);
  });

  it.each([
    ['5ms', true],
    ['0ms', false],
  ])('on real processes, a disk latency of %s would favour LevelDB: %s', async (latency, isRefused) => {
    const env = testMachine();
    const set = ['cluster.backend=files,level', `disk.latency=${latency}`];
    await runCommand({ scenarios: [fileWith()], set, seed: 'invalid', world: 'processes' }, env, noRunner);
    expect(env.errors.join('').includes('--set disk.latency')).toBe(isRefused);
  });

  it('says that the simulator cannot compare codecs, and gives the size on disk on real processes', async () => {
    expect((await withFakeRuns({ set: ['cluster.codec=none,gzip'] })).out).toContain('--world processes');
    expect((await withFakeRuns({ set: ['cluster.replicas=3,5'] })).out).not.toContain('--world processes');
    const { out: printed } = await kontiki(
      'run',
      fileWith('duration: 3s'),
      '--world',
      'processes',
      ...sets('cluster.codec=none,gzip'),
    );
    expect(printed).toContain('on disk');
    expect(rowsOf(printed).map((row) => /\d [KM]iB$/.test(row))).toEqual([true, true]);
  });

  it.each([
    [
      '--machine',
      "import { fc } from 'kontiki/lab'; export default { stateMachine: () => ({ apply: (n) => n, query() {} }), commands: fc.nat(5) };",
    ],
    ['--app', "export default { app: ({ kv }) => kv.put('only', 1), faults: [] };"],
  ])('labels the figures of %s as probes', async (option, source) => {
    const folder = temporaryFolder(fileURLToPath(new URL('../../../../dist', import.meta.url)));
    const args = [
      'run',
      fileWith(),
      option,
      fileWith(source, 'faults.mjs', folder),
      ...sets('network.latency=1ms,40ms'),
    ];
    const { out: stdout } = await kontiki(...args);
    expect(stdout).toMatch(/probe latency[\s\S]*failed probes/);
    const [near, far] = rowsOf(stdout).map((row) => Number([...row.matchAll(/([\d.]+) ms/g)].at(-1)[1]));
    expect(far).toBeGreaterThan(near + 70);
  });
});

describe('the table', () => {
  const figuresOf = (printed) => rowsOf(printed).map((row) => row.split(/ {2,}/).slice(0, 7).join('|'));

  it('has a percentile only where the runs suffice, also for plain --runs', async () => {
    expect(figuresOf((await withFakeRuns({ runs: '99' })).out)).toEqual([
      'small|99 passed|150 ms|-|297 ms|50.0 ms|-',
    ]);
    expect(figuresOf((await withFakeRuns({ runs: '200', set: ['cluster.replicas=3,5'] })).out)).toEqual([
      '3|200 passed|302 ms|594 ms|600 ms|100 ms|198 ms',
      '5|200 passed|503 ms|990 ms|1.00 s|100 ms|198 ms',
    ]);
    expect([percentileOf([[7, 1]], 50), percentileOf([[7, 2]], 50), percentileOf([], 50)]).toEqual([
      null,
      7,
      null,
    ]);
  });

  it('has the mean of two runs as their median, as the summary above it has', async () => {
    const { out } = await withFakeRuns({ runs: '2', seed: '101' });
    expect(figuresOf(out)[0]).toContain('2 passed|305 ms|-|306 ms');
    expect(
      (
        await withFakeRuns({
          runs: '2',
          seed: '100',
          scenarios: [fileWith(`${SMALL}cluster: {replicas: 4}`)],
        })
      ).out,
    ).toContain('0.400 s to 0.404 s, median 0.402 s');
  });

  it('has a row for each file', async () => {
    const scenarios = [fileWith(SMALL, 'before.yaml'), fileWith(SMALL, 'after.yaml')];
    expect(
      rowsOf((await withFakeRuns({ scenarios, runs: '2' })).out).map((row) => row.split(' ')[0]),
    ).toEqual(['before', 'after']);
  });

  it('says if Ctrl-C came between the variants of one seed', async () => {
    const env = testMachine();
    const onRun = ({ cluster }, seed) => seed === 4 && cluster.replicas === 5 && env.interrupt();
    const { out } = await withFakeRuns({ runs: '10', set: ['cluster.replicas=3,5'] }, env, onRun);
    expect(out).toContain('seeds 1 to 4, but some variants lack the last seed');
  });

  it('is printed after Ctrl-C, with the same seeds for each variant, and progress shows the time left', async () => {
    const env = testMachine();
    const onRun = ({ cluster }, seed) => seed === 4 && cluster.replicas === 3 && env.interrupt();
    const {
      code,
      out: printed,
      err: errors,
    } = await withFakeRuns({ runs: '10', set: ['cluster.replicas=3,5'] }, env, onRun);
    expect(code).toBe(130);
    expect(rowsOf(printed).map((row) => /\d+ passed/.exec(row)[0])).toEqual(['3 passed', '3 passed']);
    expect(errors).toMatch(/\(6 of 20, about \d min left\)[\s\S]*Interrupted after 6 of 20 runs/);
  });
});

itInBrowser('the report draws a point for each seed of each variant, above the worst run', async (open) => {
  const report = join(temporaryFolder(), 'report.html');
  await kontiki(
    'run',
    fileWith(),
    '--runs',
    '4',
    '--report',
    report,
    ...sets('timeline.0.crash.power=false,true', 'description=<b>'),
  );
  const page = await open(report, { viewport: { width: 1280, height: 900 } });
  const strips = page.locator('.distributions tr:has(circle)');
  const placesIn = (row) =>
    strips
      .nth(row)
      .locator('svg')
      .first()
      .locator('circle')
      .evaluateAll((points) => points.map((one) => one.getBoundingClientRect().x));
  expect(await strips.count()).toBe(2);
  const [killed, silent] = [await placesIn(0), await placesIn(1)];
  expect([killed.length, silent.length]).toEqual([4, 4]);
  expect(Math.max(...killed)).toBeLessThan(Math.min(...silent));
  expect(await page.locator('main h2').first().textContent()).toContain(
    'timeline.0.crash.power=true description=<b>',
  );
  const topOf = async (selector) => (await page.locator(selector).boundingBox()).y;
  expect(await topOf('.distributions')).toBeLessThan(await topOf('canvas'));
});

itInBrowser(
  'the report of two variants names its command, version and differences, and counts unknown outcomes apart',
  async (open) => {
    const busy = SMALL.replace('second: 20', 'second: 50, outside: all').replace('crash', 'partition');
    const [report, file] = [join(temporaryFolder(), 'report.html'), fileWith(busy)];
    const options = ['--runs', '2', ...sets('cluster.replicas=3', 'workload.timeout=300ms,500ms')];
    const { out } = await kontiki('run', file, ...options, '--report', report, '--json', '-');
    const page = await open(report, { viewport: { width: 1280, height: 800 } });
    expect(await page.locator('.setup dd').allTextContents()).toEqual(
      expect.arrayContaining([
        ['kontiki run', quote(file), ...options.map(quote)].join(' '),
        `Kontiki ${packageVersion()}`,
        'row 2: workload.timeout is 500ms instead of 300ms',
      ]),
    );
    const cellsOf = (row) => page.locator('.figures tr').nth(row).locator('th, td').allTextContents();
    const [headings, first, second] = [await cellsOf(1), await cellsOf(2), await cellsOf(3)];
    const { results } = JSON.parse(out);
    const meansOf = (figureOf) => [0, 2].map((at) => (figureOf(results[at]) + figureOf(results[at + 1])) / 2);
    for (const outcome of ['failed', 'unknown']) {
      const [one, other] = meansOf(({ operations }) => operations[outcome]);
      const difference = `${'−±+'[Math.sign(other - one) + 1]}${Math.abs(other - one).toFixed(1)}`;
      expect(one).toBeGreaterThan(0);
      expect([first, second].map((row) => row[headings.indexOf(outcome)])).toEqual([
        one.toFixed(1),
        other.toFixed(1) + difference,
      ]);
    }
    expect(first[headings.indexOf('median')]).toBe(formatMs(meansOf((run) => run.longestCommitStallMs)[0]));
  },
);

it('two files differ in their settings, and not in their layout', () => {
  const parse = (file, text) => parseScenario({ file, text });
  const other = parse('b.yaml', `cluster: {replicas: 5}\n${SMALL.replace('1200ms', '1s')}`);
  expect(differencesOf(other, parse('a.yaml', SMALL))).toEqual([
    'cluster.replicas is 5 instead of 3',
    'timeline.0.for is 1s instead of 1200ms',
  ]);
  const first = parse('a.yaml', 'duration: 1m\ntimeline: [{at: 1s, crash: leader}, {at: 2s, pause: n1}]');
  const same = `name: same\nduration: 60s\ncluster: {replicas: 3}
timeline: [{at: 2s, pause: n1}, {at: 1000ms, crash: {on: leader}}]`;
  expect(differencesOf(parse('b.yaml', same), first)).toEqual([]);
  const changed = `duration: 60s\ncluster: {heartbeat: 50ms}\nnetwork: {loss: 5%}
timeline: [{at: 1000ms, crash: {on: leader, power: true}}]`;
  expect(differencesOf(parse('b.yaml', changed), first)).toEqual([
    'cluster.heartbeat is 50ms instead of 100ms',
    'network.loss is 5% instead of 0%',
    'timeline.0.crash is {on: leader, power: true} instead of leader',
    'timeline.1 is not set instead of {at: 2s, pause: n1}',
  ]);
});

itInBrowser(
  'the report shows the faults as written, and marks the violations and the winner',
  async (open) => {
    const report = join(temporaryFolder(), 'report.html');
    const file = fileWith(`${SMALL.replace('crash', 'partition')}expect: {new-leader-within: 800ms}\n`);
    const timeouts = sets('cluster.election-timeout=500ms..600ms,250ms..300ms,1s..2s');
    const { out } = await kontiki('run', file, '--runs', '2', '--report', report, ...timeouts);
    const winner = 'election-timeout 250ms..300ms wins by the median time without commits';
    expect(out).toContain(winner);
    expect(out).toMatch(/n\d -> n\d (fitness|consistency) bytes=\d+/);
    expect(out).not.toContain('RepairAnswer');
    const page = await open(report);
    const setup = await page.locator('.setup dd').allTextContents();
    expect(setup.filter((line) => line.startsWith('at '))).toEqual([
      'at 500ms for 1200ms, partition: leader',
    ]);
    await page.getByText(winner).waitFor();
    const classesIn = (column: number) =>
      page
        .locator(`.figures td:nth-child(${column})`)
        .evaluateAll((cells) => cells.map((cell) => cell.className));
    expect(await classesIn(2)).toEqual(['', '', 'bad']);
    expect(await classesIn(3)).toEqual(['figure', 'figure best', 'figure']);
    expect(await page.locator('.distributions .bad').allTextContents()).toEqual(['✗ 2 violated, not drawn']);
  },
);
