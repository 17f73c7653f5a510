import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runCampaign } from '../../../lab/kontiki-tests/fuzz/campaign.ts';
import type {
  CandidateOutcome,
  CandidateRequest,
  runCandidate,
} from '../../../lab/kontiki-tests/fuzz/run-candidate.ts';
import { poolOf, type WorkerPool } from '../../../lab/kontiki-tests/fuzz/worker-pool.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import { WorkerThreads, type WorkerThreadsOptions } from '../../../lab/support/worker-threads.ts';
import { temporaryFolder } from '../../support/folders.ts';

const scenario = parseScenario({ text: 'duration: 1s', file: 'short.yaml' });
const passed: CandidateOutcome = { violation: null, virtualMs: 1, injected: [] };
const failed: CandidateOutcome = { ...passed, violation: { checker: 'a-checker', message: 'no', atMs: 1 } };
const withSeeds = (...seeds: number[]): CandidateRequest[] => seeds.map((seed) => ({ scenario, seed }));

it('a run fails as a livelock at the first event beyond `events-at-most`', async () => {
  const run = (limit: number) =>
    runScenario(parseScenario({ text: `duration: 1s\nexpect: {events-at-most: ${limit}}`, file: 'a.yaml' }), {
      seed: 1,
    });
  const { events, digest } = await runScenario(scenario, { seed: 1 });
  expect(await run(events)).toMatchObject({ verdict: 'passed', digest });
  expect(await run(events - 1)).toMatchObject({ verdict: 'violated', events });
  const cut = await run(100);
  expect(cut.events).toBe(101);
  expect(cut.violation?.message).toBe('livelock: the run did not end within 100 events');
  expect(cut.checkers.filter((one) => !one.passed).map(({ name }) => name)).toEqual(['events-at-most']);
});

describe('the watchdog', () => {
  /** Returns a pool of one thread, which executes `code` for seed 1 and passes with any other seed. */
  function poolThatRuns(code: string, limits: WorkerThreadsOptions): WorkerPool {
    const script = join(temporaryFolder(), 'thread.mjs');
    writeFileSync(
      script,
      `import { parentPort } from 'node:worker_threads';
      parentPort.on('message', async ({ seed }) => {
        if (seed === 1) { ${code} }
        parentPort.postMessage({ result: ${JSON.stringify(passed)} });
      });`,
    );
    const pool = poolOf(new WorkerThreads<typeof runCandidate>(pathToFileURL(script), 1, limits), 1);
    onTestFinished(() => pool.close());
    return pool;
  }

  it.each([
    ['a synchronous loop', 'while (true);'],
    ['a loop of microtasks', 'while (true) await null;'],
    ['a wait that never ends', 'await new Promise(() => {});'],
  ])('ends %s with a violation', async (_, code) => {
    const [outcome] = await poolThatRuns(code, { cpuMsMax: 20 }).runAll(withSeeds(1));
    expect(outcome?.violation).toMatchObject({
      checker: 'watchdog',
      message: 'livelock: the run was terminated, because it did not end within 0.02 s of CPU time',
    });
  });

  it('ends a loop that fills the heap, and later runs get a new thread', async () => {
    const code = 'const kept = []; while (true) kept.push(new Array(10_000).fill(0));';
    const [first, second] = await poolThatRuns(code, { heapMiBMax: 16 }).runAll(withSeeds(1, 2));
    expect(first?.violation?.message).toMatch(/ran out of memory$/);
    expect(second).toEqual(passed);
  });

  it('does not take a crash of the thread for a livelock, and replaces that thread too', async () => {
    const pool = poolThatRuns('throw new Error("a bug in the lab");', {});
    await expect(pool.runAll(withSeeds(1))).rejects.toThrow('a bug in the lab');
    expect(await pool.runAll(withSeeds(2))).toEqual([passed]);
  });
});

describe('stopping a campaign', () => {
  const fakePool = (run: typeof runCandidate, jobs: number, signal?: AbortSignal): WorkerPool =>
    poolOf({ run, close: async () => {} }, jobs, signal);

  it('Ctrl-C does not wait for a run that hangs', async () => {
    const interrupt = new AbortController();
    const run: typeof runCandidate = async ({ seed }) => {
      if (seed === 4) interrupt.abort();
      return seed === 2 || seed === 4 ? new Promise(() => {}) : passed;
    };
    expect(await fakePool(run, 2, interrupt.signal).runAll(withSeeds(1, 2, 3, 4, 5))).toEqual([passed]);
  });

  it('no run starts after the time is up, even in the middle of a batch', async () => {
    let started = 0;
    const run = async (): Promise<CandidateOutcome> => (++started === 3 ? failed : passed);
    const { runs, findings } = await runCampaign({
      pool: fakePool(run, 1),
      seed: 1,
      shouldStop: () => started >= 3,
    });
    expect([started, runs, findings.size]).toEqual([3, 3, 1]);
  });

  it.each([1, 8])('fail-fast stops at the first violation, with %i threads', async (jobs) => {
    let started = 0;
    const run = async (): Promise<CandidateOutcome> => (++started >= 3 ? failed : passed);
    const options = { pool: fakePool(run, jobs), seed: 1, runsMax: 40, shouldStop: () => false };
    const { runs, findings } = await runCampaign({ ...options, failFast: true });
    expect([runs, ...[...findings.values()].map(({ times }) => times)]).toEqual([3, 1]);
    expect(started).toBeLessThan(3 + jobs);
  });
});
