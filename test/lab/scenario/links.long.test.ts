import { describe, expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../lab/index.ts';
import { baselineOf } from '../../../lab/model/scenario/link-settings.ts';
import { runOnProcesses } from '../../../lab/scenarios/runner/run-on-processes.ts';
import { playOnApplication } from '../../../lab/user-tests/service-under-faults/scenario/play-on-application.ts';

const WRITES = 'workload: {clients: 1, operations-per-second: 5, mix: {write: 1}}';
const file = (links, more = '') =>
  parseScenario(`{duration: 3s, ${WRITES}, network: {latency: 1ms, links: [${links}]}${more}}`);
const run = (scenario) => runScenario(scenario, { seed: 1, tellsSteps: false });
const FAR = '{on: n1, from: [n2, n3], latency: 40ms}';

describe('network.links', () => {
  it('applies in both directions, unless it has one, and later items win', () => {
    const { network } = file(
      `${FAR}, {on: n3, from: n1, latency: 9ms}, {on: n2, direction: outgoing, loss: 5%}`,
    );
    const of = (from, to) => {
      const { latency, lossPerMille } = baselineOf(network, { from, to });
      return [latency.toMs, lossPerMille];
    };
    expect([of('n1', 'n2'), of('n2', 'n1'), of('n1', 'n3'), of('n3', 'n2')]).toEqual([
      [40, 0],
      [40, 50],
      [9, 0],
      [1, 0],
    ]);
  });

  it('is the baseline of the simulator, to which a fault returns', async () => {
    const operations = [];
    const scenario = file(FAR, ', timeline: [{at: 1s, for: 1s, network: {on: all, latency: 5ms}}]');
    const { injections } = await runScenario(scenario, {
      seed: 1,
      onOperations: (all) => operations.push(all),
    });
    const [{ atMs, healedAtMs }] = injections;
    const shortestBetween = (fromMs, toMs) =>
      Math.min(
        ...operations[0]
          .filter(({ calledAtMs }) => calledAtMs > fromMs && calledAtMs < toMs - 100)
          .map(({ calledAtMs, outcome }) => outcome.atMs - calledAtMs),
      );
    expect(injections).toHaveLength(1);
    expect(shortestBetween(atMs, healedAtMs)).toBeLessThan(20);
    for (const shortestMs of [shortestBetween(0, atMs), shortestBetween(healedAtMs, healedAtMs + 1000)])
      expect(Math.floor(shortestMs / 10)).toBe(8);
  });

  it('applies on real processes, and to an application', async () => {
    const application = { app: ({ kv }) => kv.put('only', 1), faults: [] };
    const { result } = await playOnApplication(application, file(FAR), { seed: 1 });
    for (const { latencies, injections } of [await runOnProcesses(file(FAR), { seed: 1 }), result]) {
      expect(latencies.medianMs).toBeGreaterThan(79);
      expect(injections).toEqual([]);
    }
  });

  it('delays the report of a crash', async () => {
    const stallMs = async (links) =>
      (await run(file(links, ', timeline: [{at: 1s, crash: n1}]'))).longestCommitStallMs;
    expect(await stallMs('')).toBeLessThan(40);
    expect(await stallMs(FAR)).toBeGreaterThan(40);
  });

  it('may name an absent machine, which gets a note', async () => {
    expect(await run(file('{on: [n1, n4], from: [n2, n5], latency: 9ms}'))).toMatchObject({
      verdict: 'passed',
      notes: ['`network.links` names n4, n5, which this cluster does not have'],
    });
    expect((await run(file(FAR))).notes).toBeUndefined();
  });

  it('is not refused if it is slow, but judged as a permanent latency', async () => {
    const slow = parseScenario(`
duration: 14s
cluster: {election-timeout: 150ms..300ms, heartbeat: 50ms}
network: {links: [{on: n2, from: n3, latency: 80ms}]}
${WRITES}
timeline: [{at: 2s, crash: n1}]`);
    const { verdict, violation } = await run(slow);
    expect(verdict).toBe('undecided');
    expect(violation.message).toMatch(/between n[23] and n[23] always takes up to 80 ms/);
  });

  it.each([
    ['{on: [n1, n2], latency: 400ms}', 'up to 400 ms, which needs an election timeout of 1.6s..3.2s'],
    ['{on: [n1, n2], latency: 2s}', 'up to 2000 ms'],
    ['{on: n3, loss: 100%}', 'from n1 to n3 loses every message'],
  ])('%s makes a cluster that never commits undecided, with that stall', async (links, message) => {
    const { verdict, violation, longestCommitStallMs } = await run(file(links));
    expect([verdict, violation.message]).toEqual(['undecided', expect.stringContaining(message)]);
    expect(longestCommitStallMs).toBeGreaterThan(10_000);
  });

  it('makes an application that cannot start over a slow link undecided', async () => {
    const application = { app: ({ kv }) => kv.put('only', 1), faults: [] };
    const { result } = await playOnApplication(application, file('{on: [n1, n2], latency: 2s}'), { seed: 1 });
    expect(result.verdict).toBe('undecided');
  });

  it('excuses no missed recovery if the links are fast enough', async () => {
    const more = ', timeline: [{at: 1s, for: 1s, crash: all}], expect: {recovery-within: 100ms}';
    expect(await run(file(FAR, more))).toMatchObject({
      verdict: 'violated',
      violation: { checker: 'recovery-within' },
    });
  });

  it('lets `latency` be slow, if it gives a majority fast links', async () => {
    const network = 'network: {latency: 300ms, links: [{on: n1, from: n2, latency: 1ms}]}';
    expect((await run(parseScenario(`{duration: 3s, ${WRITES}, ${network}}`))).verdict).toBe('passed');
  });

  it.each([
    ['links: [{on: n1, from: n2, latency: 5ms}], regions: [[n1]]', 'no `regions` beside `links`'],
    [
      'links: [{on: leader, from: n2, latency: 5ms}]',
      'network.links[0].on: found "leader", expected replica ids',
    ],
    ['links: [{on: n1, from: n2}]', 'at least one of latency'],
    ['links: [{on: n1, from: n1, latency: 5ms}]', 'no link to itself'],
    ['links: {on: n1}', 'a list of links'],
  ])('refuses %s', (settings, message) => {
    expect(() => parseScenario(`{duration: 1s, network: {${settings}}}`)).toThrow(message);
  });
});

describe('the direction of a network fault', () => {
  const oneWay = (direction) =>
    parseScenario(
      `{duration: 3s, ${WRITES}, timeline: [{at: 500ms, network: {on: n2, loss: 100%, direction: ${direction}}}]}`,
    );

  it.each([
    ['outgoing', true],
    ['incoming', false],
  ])('%s leaves the other direction', async (direction, isServed) => {
    let [lastIndex, atFault] = [0, 0];
    const { injections } = await runScenario(oneWay(direction), {
      seed: 1,
      observe: ({ atMs, replica, observation }) => {
        if (replica !== 'n2' || observation?.kind !== 'step' || atMs > 3000) return;
        lastIndex = observation.state.log.lastIndex;
        if (atMs < 1000) atFault = lastIndex;
      },
    });
    expect(injections[0].what).toBe(`network: loss 100% around n2, ${direction} only`);
    expect(lastIndex > atFault).toBe(isServed);
  });
});
