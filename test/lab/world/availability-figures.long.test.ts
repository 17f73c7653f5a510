import { describe, expect, it } from 'vitest';
import { fc, parseScenario, runScenario, scenarioJsonSchema } from '../../../lab/index.ts';
import { formatAggregate, formatBriefly } from '../../../lab/reports/report/aggregate.ts';
import { formatResultsJson } from '../../../lab/reports/report/json.ts';
import { formatResultsJunit } from '../../../lab/reports/report/junit.ts';
import { formatPage } from '../../../lab/reports/report/page/page.ts';
import { formatPair } from '../../../lab/reports/report/parity.ts';
import { style } from '../../../lab/reports/report/style.ts';
import { formatVerdict } from '../../../lab/reports/report/terminal.ts';
import { parseForRun } from '../../../lab/scenarios/parser/parse.ts';
import { playOnApplication } from '../../../lab/user-tests/service-under-faults/scenario/play-on-application.ts';
import { playOnMachine } from '../../../lab/user-tests/under-faults/under-faults.ts';
import { checkersOfExpect } from '../../../lab/worlds/world/expectations.ts';

const plain = style(false);
const run = (text, seed = 1) => runScenario(parseScenario(text), { seed, tellsSteps: false });
const runs = async (text) => [await run(text, 1), await run(text, 2)];
const outputsOf = (results) => ({
  aggregate: formatAggregate(results, plain),
  brief: formatBriefly(results, 10, plain),
  junit: formatResultsJunit(results),
  page: formatPage(results, null),
  parity: formatPair({ simulated: results[0], processes: results[1] }, plain),
});

describe('a killed leader', () => {
  const kill = (settings) => `{duration: 3s, ${settings}, timeline: [{at: 1s, for: 1500ms, crash: leader}]}`;
  const light = 'workload: {operations-per-second: 10}';
  const service = 'workload: {operations-per-second: 10, service: {alone: true, sql: false}}';

  it.each([light, service])('is replaced at once by default, with %s', async (workload) => {
    expect((await run(kill(workload))).longestCommitStallMs).toBeLessThan(250);
  });

  it.each([light, service])(
    'is replaced after a timeout if no crash is reported, with %s',
    async (workload) => {
      const pinned = `${workload}, cluster: {failover: {crashes-reported: 0%}}`;
      expect((await run(kill(pinned))).longestCommitStallMs).toBeGreaterThan(400);
    },
  );
});

describe('permanently slow links', () => {
  const regions = (timeout, slow = 'at: 0s') => `
duration: 14s
cluster: {replicas: 5, election-timeout: ${timeout}, heartbeat: 50ms}
network: {latency: 1ms..2ms}
workload: {operations-per-second: 10}
timeline:
  - {at: 0s, network: {on: [n1, n2], from: [n3, n4], latency: 33ms..37ms}}
  - {at: 0s, network: {on: [n1, n2], from: n5, latency: 43ms..47ms}}
  - {${slow}, network: {on: [n3, n4], from: n5, latency: 73ms..77ms}}
  - {at: 2s, for: 12s, partition: [n1, n2]}
`;

  it('leave an outage undecided, and the advised timeout passes', async () => {
    const { verdict, violation } = await run(regions('150ms..300ms'));
    expect([verdict, violation.checker]).toEqual(['undecided', 'serves-while-it-can']);
    expect(violation.message).toMatch(/between n[34] and n5 always takes up to 77 ms.* to 350ms\.\.700ms/);
    expect(await run(regions('350ms..700ms'))).toMatchObject({ verdict: 'passed' });
  });

  it('are excused if a fault has slowed them', async () => {
    const result = await run(regions('150ms..300ms', 'at: 1s'));
    expect(result.verdict).toBe('passed');
    expect(formatVerdict(result, plain)).toMatch(
      /excused outage +\d+\.\d+ s from .*no majority.*partition: n1, n2/,
    );
  });

  it('pass, and count as checked, if the cluster serves over them', async () => {
    const { verdict, notChecked } = await run(
      '{duration: 12s, network: {latency: 130ms}, workload: {operations-per-second: 5}}',
    );
    expect(verdict).toBe('passed');
    expect(notChecked).not.toContain('serves-while-it-can');
  });
});

describe('an excused outage', () => {
  it('appears in every output', async () => {
    const results = await runs(
      '{duration: 12s, workload: {operations-per-second: 5}, timeline: [{at: 2s, for: 8s, crash: majority}]}',
    );
    expect(results.map(({ verdict }) => verdict)).toEqual(['passed', 'passed']);
    for (const text of Object.values(outputsOf(results)))
      expect(text).toMatch(/xcused outage.*[789]\.\d+ s from.*no majority/);
  });

  it('names a setting that turns the check off', async () => {
    const { excusedOutages, notChecked } = await run(
      '{duration: 12s, disk: {latency: 1ms..60ms}, workload: {operations-per-second: 5}, timeline: [{at: 2s, for: 8s, pause: all}]}',
    );
    expect(excusedOutages[0].excuse).toContain('`disk.latency`');
    expect(notChecked).toContain('serves-while-it-can');
  });

  it('is not an ordinary failover', async () => {
    const result = await run('{duration: 6s, timeline: [{at: 1s, for: 4s, partition: leader}]}');
    expect(result.excusedOutages).toBeUndefined();
  });
});

describe("the plain clients' timeout", () => {
  const silent = (workload, more = '') =>
    `{duration: 5s, workload: {operations-per-second: 30, ${workload}}, timeline: [{at: 1s, for: 3500ms, pause: leader}]${more}}`;

  it.each(['sessions: false', 'sessions: true, mix: {write: 1}'])(
    'is named if it decided the outage, with %s',
    async (workload) => {
      const results = await runs(silent(workload));
      for (const text of [formatVerdict(results[0], plain), formatAggregate(results, plain)])
        expect(text).toContain('`outside: all`');
    },
  );

  it('is named in the violation of a bound', async () => {
    const { violation } = await run(silent('keys: 5', ', expect: {unavailable-at-most: 1500ms}'));
    expect(violation.message).toContain('`outside: all`');
  });

  it.each([
    silent('outside: all'),
    '{duration: 3s, timeline: [{at: 1s, for: 1s, crash: leader}]}',
    '{duration: 6s, timeline: [{at: 1s, for: 4s, crash: all}]}',
  ])('is not named in %s', async (text) => {
    expect(formatVerdict(await run(text), plain)).not.toContain('outside');
  });
});

describe('what no run exercised', () => {
  it('is named in every output', async () => {
    const results = await runs(`
duration: 2s
timeline:
  - {at: 500ms, for: 1s, partition: one follower}
  - {at: 1s, disk: {on: leader, fail: read}}
expect: {new-leader-within: 200ms, settles-within: 5s, unavailable-at-most: 3s}
`);
    for (const text of Object.values(outputsOf(results))) {
      expect(text).toMatch(/ever checked:? +new-leader-within, settles-within(?!,)/);
      expect(text).toMatch(/ever took effect:? +line 5, at 1s: disk/);
    }
    expect(JSON.parse(formatResultsJson(results)).omissions).toMatchObject([
      { notChecked: ['new-leader-within', 'settles-within'], withoutEffect: [{ line: 5 }] },
    ]);
  });

  it('leaves out what one run did exercise', async () => {
    const text =
      '{duration: 3s, timeline: [{at: 0s, transfer-leadership: 1 random}, {at: 1s, crash: 1 random}], expect: {new-leader-within: 1500ms}}';
    const results = [];
    for (let seed = 1; seed <= 8; seed += 1) results.push(await run(text, seed));
    expect(results.some(({ notChecked }) => notChecked.includes('new-leader-within'))).toBe(true);
    expect(results.some(({ withoutEffect }) => withoutEffect.length > 0)).toBe(true);
    for (const output of Object.values(outputsOf(results)).slice(0, -1))
      expect(output).not.toMatch(/ever (checked|took)/);
    expect(JSON.parse(formatResultsJson(results))).not.toHaveProperty('omissions');
  });

  it('can be any expectation', () => {
    const keys = Object.keys(JSON.parse(scenarioJsonSchema()).properties.expect.properties);
    expect(keys.filter((key) => !checkersOfExpect.includes(key))).toEqual(['log-at-most', 'disk-at-most']);
  });

  it('includes a majority that never existed', async () => {
    const text = (on) =>
      `{duration: 2s, timeline: [{at: 1500ms, crash: ${on}}], expect: {majority-serves-within: 5s}}`;
    expect((await run(text('majority'))).notChecked).toContain('majority-serves-within');
    expect((await run(text('minority'))).notChecked).not.toContain('majority-serves-within');
  });
});

describe('the achieved rate', () => {
  const load = (clients) =>
    `{duration: 2s, network: {latency: 50ms}, workload: {operations-per-second: 200, clients: ${clients}}}`;

  it('is given if it is under half', async () => {
    const results = await runs(load(5));
    for (const text of [formatVerdict(results[0], plain), ...Object.values(outputsOf(results))])
      expect(text).toMatch(/chieved rate:? +4\d( to \d+)? of 200 operations a second.*clients/);
  });

  it('is not given if enough clients reach it', async () => {
    expect(formatVerdict(await run(load(40)), plain)).not.toContain('achieved');
  });
});

describe('a round trip plus a heartbeat', () => {
  const file = (latency, cluster = '') =>
    `{duration: 5s, cluster: {election-timeout: 150ms..300ms, heartbeat: 50ms${cluster}}, network: {latency: ${latency}}}`;

  it('must fit into the shortest election timeout', () => {
    expect(() => parseScenario(file('51ms'))).toThrow(
      /at most 50ms.*plus the heartbeat \(50ms\) takes 152ms/,
    );
  });

  it('keeps a leader just below the limit', async () => {
    expect((await run(file('49ms'))).leaders).toHaveLength(1);
  });

  it('may exceed it at times, with one voter, and for a program', () => {
    const defaults = { text: '{duration: 5s, network: {latency: 220ms}}', file: 'far' };
    expect(parseScenario(file('40ms..70ms')).network.latency.toMs).toBe(70);
    expect(parseScenario(file('60ms', ', replicas: 1')).cluster.replicas).toBe(1);
    expect(parseForRun({ text: file('60ms'), file: 'far', isForProgram: true }).name).toBe('far');
    expect(parseScenario(defaults).name).toBe('far');
    expect(() => parseForRun({ ...defaults, isForProgram: false })).toThrow('heartbeat');
  });
});

describe("a user's subject", () => {
  const scenario = parseScenario(`
duration: 10s
timeline:
  - {at: 1s, for: 7s, partition: [n2, n3]}
  - {at: 1s, for: 7s, crash: n2}
expect: {new-leader-within: 2s, step-down-within: 2s}
`);
  const subjects = {
    machine: () =>
      playOnMachine(
        { stateMachine: () => ({ apply: (amount) => amount, query() {} }), commands: fc.nat(5), scenario },
        { seed: 1 },
      ),
    app: async () =>
      (await playOnApplication({ app: ({ kv }) => kv.put('only', 1), faults: [] }, scenario, { seed: 1 }))
        .result,
  };

  it.each(Object.keys(subjects))('passes with a line for its outage, as --%s', async (name) => {
    const result = await subjects[name]();
    const text = formatVerdict(result, plain);
    expect(result.verdict).toBe('passed');
    expect(text).toMatch(/excused outage +[678]\.\d+ s from .*`expect.unavailable-at-most`.*crash: n2/);
    expect(text).not.toContain('outside');
    expect(result.notChecked).toContain('new-leader-within');
  });
});
