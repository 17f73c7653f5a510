import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { formatResultsJson } from '../../../../lab/reports/report/json.ts';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../../lab/scenarios/runner/run-scenario.ts';
import { runs } from '../../../runs.ts';

const folder = fileURLToPath(new URL('../../../../scenarios/', import.meta.url));
const shipped = readdirSync(folder)
  .filter((name) => name.endsWith('.yaml'))
  .sort()
  .map((file) => parseScenario({ text: readFileSync(`${folder}${file}`, 'utf8'), file }));

const scenario = (text: string) =>
  parseScenario({
    text: `name: test\n${text.includes('duration:') ? '' : 'duration: 10s\n'}${text}`,
    file: 'test.yaml',
  });

/** CI runs each scenario in full. This test runs only the first part of each, twice. */
const BRIEF_MS = 10_000;
/** A shorter limit for the overload scenario, which otherwise takes as long as all the others together. */
const BRIEF_OVERLOAD_MS = 5_000;

/** The determinism of all scenarios is checked by `npm run campaign`, and that of every third one here. */
const sample = shipped.filter((_, at) => runs(1) > 1 || at % 3 === 0);

describe('the shipped scenarios', () => {
  it.each(sample.map((one) => [one.name, one] as const))(
    '%s passes, and gives identical results for the same seed',
    async (_name, full) => {
      const briefMs = full.workload.overload === null ? BRIEF_MS : BRIEF_OVERLOAD_MS;
      const timeline = full.timeline.filter(({ atMs }) => atMs < briefMs);
      const one = { ...full, timeline, durationMs: Math.min(full.durationMs, briefMs) };
      const first = await runScenario(one, { seed: 7 });
      expect(first.violation).toBeNull();
      expect(first.injections).toHaveLength(one.timeline.length);
      const again = await runScenario(one, { seed: 7 });
      expect(formatResultsJson([again])).toBe(formatResultsJson([first]));
    },
    180_000,
  );

  it('the `snapshot-catch-up` scenario resumes a snapshot transfer after the leader is lost', async () => {
    const one = shipped.find(({ name }) => name === 'snapshot-catch-up');
    if (one === undefined) throw new Error('snapshot-catch-up is not shipped');
    const demanding = { ...one, expect: { ...one.expect, snapshotResumed: true } };
    expect((await runScenario(demanding, { seed: 7 })).violation).toBeNull();
    // Without the fault on the leader, the transfer is never interrupted and so is never resumed.
    const uninterrupted = { ...demanding, timeline: one.timeline.slice(0, 2) };
    expect((await runScenario(uninterrupted, { seed: 7 })).violation?.checker).toBe('snapshot-resumed');
  });

  it('the `lease-beyond-drift` scenario produces a stale read, and names the replica whose clock caused it', async () => {
    const one = shipped.find(({ name }) => name === 'lease-beyond-drift');
    if (one === undefined) throw new Error('lease-beyond-drift is not shipped');
    const { shown, injections } = await runScenario(one, { seed: 3 });
    const affected = injections.find(({ what }) => what.startsWith('clock: '))?.on[0];
    expect(shown).toMatch(/cannot be put in one order/);
    expect(shown).toContain(
      `made the clocks of ${affected} drift by 80%, but the replicas were configured for at most 10%`,
    );
    // If the scenario does not expect a stale read, it is a violation with the same message.
    const unwanted = { ...one, expect: { ...one.expect, staleRead: false } };
    const { violation } = await runScenario(unwanted, { seed: 3 });
    expect(violation).toMatchObject({ checker: 'linearizability', message: shown });
    // If the configured bound covers the drift, no read is stale, and the unmet expectation is reported.
    const within = { ...one, cluster: { ...one.cluster, clockDriftPerMille: 900 } };
    expect((await runScenario(within, { seed: 3 })).violation?.checker).toBe('stale-read');
  });

  it('the `disk-full` scenario passes, but fails if replicas reserve no disk space or if a disk fills up all at once', async () => {
    const one = shipped.find(({ name }) => name === 'disk-full');
    if (one === undefined) throw new Error('disk-full is not shipped');
    const timeline = one.timeline.slice(0, 1).map((step) => ({ ...step, forMs: 5_000 }));
    const brief = { ...one, timeline, durationMs: BRIEF_MS };
    const found = async (of: typeof one) => (await runScenario(of, { seed: 7 })).violation;
    expect(await found(brief)).toBeNull();
    const withoutReserve = { ...brief, cluster: { ...one.cluster, reserveBytes: 0 } };
    expect((await found(withoutReserve))?.message).toMatch(
      /^the disk of n[123] was filled, but no replica stopped accepting entries$/,
    );
    const atOnce = brief.timeline.map((step) => ({
      ...step,
      fault: { kind: 'disk', on: { kind: 'followers', count: 1 }, how: 'fills', bytesLeft: 0 } as const,
    }));
    expect((await found({ ...brief, timeline: atOnce }))?.message).toMatch(/^a write of n[123] failed/);
  });

  it('has a different digest (hash of all events) when run with a different seed', async () => {
    const first = await runScenario(scenario(''), { seed: 7 });
    const other = await runScenario(scenario(''), { seed: 8 });
    expect(other.digest).not.toBe(first.digest);
  });
});

describe('a simulated cluster under faults', () => {
  it.each([
    [
      'a lossy, slow network',
      'network: {latency: 1ms..80ms, loss: 10%, duplicate: 10%}\nexpect: {recovery-within: 20s}',
    ],
    ['a crash of the leader', 'timeline: [{at: 3s, for: 2s, crash: leader}]'],
    ['a power loss on all machines', 'timeline: [{at: 3s, for: 1s, crash: {on: all, power: true}}]'],
    ['a disk that hangs', 'timeline: [{at: 3s, for: 3s, disk: {on: one follower, hang: true}}]'],
    ['slow disks on all machines', 'timeline: [{at: 3s, for: 4s, disk: {on: all, latency: 20ms..60ms}}]'],
    [
      'clocks that all run too fast',
      'duration: 24s\ntimeline: [{at: 3s, for: 15s, clock: {on: all, rate: 1.5}}]\nexpect: {settles-within: 3s}',
    ],
    [
      'clocks that all run too slow',
      'duration: 24s\ntimeline: [{at: 3s, for: 15s, clock: {on: all, rate: 0.5}}]\nexpect: {settles-within: 3s}',
    ],
    [
      'a follower whose clock runs ten times too fast',
      'duration: 24s\ntimeline: [{at: 3s, for: 15s, clock: {on: one follower, rate: 10}}]\nexpect: {settles-within: 3s}',
    ],
    [
      'a leader whose clock runs ten times too slow, which exceeds any drift bound',
      'duration: 24s\ntimeline: [{at: 3s, for: 15s, clock: {on: leader, rate: 0.1}}]\nexpect: {settles-within: 5s}',
    ],
    ['a paused leader', 'timeline: [{at: 3s, for: 3s, pause: leader}]'],
    ['failing reads', 'cluster: {limits: {cache: 0B}}\ntimeline: [{at: 3s, disk: {on: all, fail: read}}]'],
    ['a full disk on the leader', 'timeline: [{at: 3s, for: 3s, disk: {on: leader, full: true}}]'],
    [
      'LevelDB on disks that are nearly full',
      'cluster: {backend: level}\ntimeline: [{at: 3s, for: 2s, disk: {on: all, full: 2KiB}}]',
    ],
    [
      'disks that fill up during snapshots',
      'cluster: {snapshots: {entries: 20, keep-entries: 5}}\ntimeline: [{at: 3s, for: 2s, disk: {on: all, full: 1KiB}}]',
    ],
    [
      'repeated power losses',
      'timeline: [{at: 2s, for: 100ms, every: 700ms, times: 8, crash: {on: all, power: true}}]',
    ],
    ['failing syncs', 'timeline: [{at: 3s, disk: {on: all, fail: sync}}]'],
    ['a one-way partition', 'timeline: [{at: 3s, for: 4s, partition: {on: leader, direction: incoming}}]'],
    ['a clock that runs fast', 'timeline: [{at: 2s, for: 5s, clock: {on: leader, rate: 1.5}}]'],
    [
      'a power loss with the LevelDB backend',
      'cluster: {backend: level}\ntimeline: [{at: 3s, for: 1s, crash: {on: all, power: true}}]',
    ],
    [
      'a crash with compressed blocks on two shards',
      'cluster: {codec: gzip, shards: 2}\ntimeline: [{at: 3s, for: 1s, crash: {on: minority}}]',
    ],
    [
      'a power loss on a single replica',
      'cluster: {replicas: 1}\ntimeline: [{at: 3s, for: 1s, crash: {on: n1, power: true}}]',
    ],
    ["a wipe of the leader's disk", 'timeline: [{at: 3s, for: 1s, wipe: leader}]'],
    [
      'a wiped disk with the LevelDB backend',
      'cluster: {backend: level, snapshots: {entries: 50, keep-entries: 5}}\ntimeline: [{at: 3s, for: 1s, wipe: follower}]',
    ],
    [
      'a power loss on all machines during snapshots',
      'cluster: {snapshots: {entries: 20, keep-entries: 5}}\n' +
        'timeline: [{at: 3s, for: 1s, crash: {on: all, power: true}}, {at: 6s, for: 1s, crash: {on: all, power: true}}]',
    ],
    [
      'a disk that fails during snapshots',
      'cluster: {backend: level, snapshots: {entries: 20, keep-entries: 5}}\n' +
        'timeline: [{at: 3s, disk: {on: all, fail: sync, times: 3}}, {at: 6s, disk: {on: follower, fail: write, times: 2}}]',
    ],
    [
      'a leader that is partitioned during a membership change',
      'cluster: {spares: 2}\nnetwork: {latency: 10ms..40ms}\n' +
        'timeline: [{at: 3s, membership: {add: [n4, n5]}}, {at: 3100ms, for: 3s, partition: leader}]\nexpect: {recovery-within: 20s}',
    ],
    [
      'a power loss on all machines during a membership change',
      'cluster: {spares: 2}\nnetwork: {latency: 10ms..40ms}\n' +
        'timeline: [{at: 3s, membership: {add: [n4, n5], remove: leader}}, {at: 3400ms, for: 1s, crash: {on: all, power: true}}]\n' +
        'expect: {recovery-within: 20s}',
    ],
    [
      'a partition of a minority of five replicas',
      'cluster: {replicas: 5}\ntimeline: [{at: 3s, for: 3s, partition: minority}]',
    ],
  ])('survives %s', async (_name, text) => {
    for (let seed = 1; seed <= runs(1); seed += 1) {
      const result = await runScenario(scenario(text), { seed });
      expect(result.violation).toBeNull();
      expect(result.operations.acknowledged).toBeGreaterThan(0);
    }
  });
});

describe('a scenario run', () => {
  it("reports an outage that is longer than the scenario's `unavailable-at-most` limit, with a trace of the last events", async () => {
    const tight = scenario(
      'timeline: [{at: 3s, for: 4s, partition: leader}]\nexpect: {unavailable-at-most: 20ms}',
    );
    const { violation, trace } = await runScenario(tight, { seed: 1 });
    expect(violation?.checker).toBe('unavailable-at-most');
    expect(trace.length).toBeGreaterThan(20);
    expect(violation?.message).toMatch(/clients waited \d+.* ms with nothing acknowledged.*at most 20 ms/);
  });

  it('reports that the majority did not elect a new leader in time, with a trace of the last steps', async () => {
    const tight = scenario(
      'timeline: [{at: 3s, for: 4s, partition: leader}]\nexpect: {new-leader-within: 5ms}',
    );
    const { violation, trace, injections } = await runScenario(tight, { seed: 1 });
    expect(violation?.checker).toBe('new-leader-within');
    const injectedAt = injections[0]?.atMs ?? 0;
    expect(injectedAt).toBeGreaterThan(3000);
    expect(violation?.message).toBe(
      `n1, leader of term 2, was disabled by a fault at ${injectedAt} ms, and within 5 ms none of n2, n3 led a later term`,
    );
    expect(violation?.atMs).toBe(injectedAt + 5);
    expect(trace.length).toBeGreaterThan(20);
    const lastAt = Number.parseFloat(trace.at(-1) ?? '');
    expect(lastAt).toBeGreaterThanOrEqual(injectedAt);
    expect(lastAt).toBeLessThanOrEqual(injectedAt + 5);
  });

  it('reports that a partitioned leader did not step down in time', async () => {
    const tight = scenario(
      'timeline: [{at: 3s, for: 4s, partition: leader}]\nexpect: {step-down-within: 5ms}',
    );
    expect((await runScenario(tight, { seed: 1 })).violation?.checker).toBe('step-down-within');
  });

  it('reports that a membership change did not complete in time, and why', async () => {
    const stuck = scenario(
      'cluster: {spares: 1}\ntimeline: [{at: 2s, crash: majority}, {at: 3s, membership: {add: n4}}]\n' +
        'expect: {membership-within: 3s}',
    );
    const { violation } = await runScenario(stuck, { seed: 1 });
    expect(violation?.checker).toBe('membership-within');
    expect(violation?.message).toMatch(
      /^the membership change \(add n4\) requested at \d+.* did not complete within 3000 ms: /,
    );
  });

  it('reports that a log or a disk exceeded its size limit', async () => {
    const text = (bound: string): string =>
      `cluster: {snapshots: {entries: 50, keep-entries: 10}}\nexpect: {${bound}}`;
    const check = async (bound: string): Promise<string | undefined> =>
      (await runScenario(scenario(text(bound)), { seed: 1 })).violation?.message;
    expect(await check('log-at-most: 59')).toMatch(
      /^the log of n\d has 60 entries, .*; at most 59 were allowed$/,
    );
    expect(await check('log-at-most: 120')).toBeUndefined();
    expect(await check('disk-at-most: 1KiB')).toMatch(
      /^the disk of n\d holds \d+ bytes; at most 1024 were allowed$/,
    );
    expect(await check('disk-at-most: 512KiB')).toBeUndefined();
  });

  it('reports that the cluster did not recover in time', async () => {
    const dead = scenario('timeline: [{at: 3s, crash: {on: majority}}]\nexpect: {recovery-within: 20ms}');
    expect((await runScenario(dead, { seed: 1 })).violation?.checker).toBe('recovery-within');
  });

  it('reports that no client was served in time, even though the replicas converged', async () => {
    // At about one call per second, the replicas recover at once but the next acknowledgement is too late.
    const quiet = scenario(
      'workload: {clients: 1, operations-per-second: 1}\n' +
        'timeline: [{at: 3s, for: 1s, pause: leader}]\nexpect: {recovery-within: 20ms}',
    );
    const { violation } = await runScenario(quiet, { seed: 1 });
    expect(violation?.checker).toBe('recovery-within');
    expect(violation?.message).toMatch(/^no operation called after the last fault/);
  });

  it('rejects when its signal is aborted', async () => {
    const signal = AbortSignal.abort(new Error('enough'));
    await expect(runScenario(scenario(''), { seed: 1, signal })).rejects.toThrow('enough');
  });
});
