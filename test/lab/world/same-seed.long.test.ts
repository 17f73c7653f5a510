import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, it } from 'vitest';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import type { WorldObservation } from '../../../lab/worlds/checkers/checker.ts';

const text = `
cluster: {backend: level, codec: gzip, snapshots: {entries: 20, keep-entries: 5}}
workload: {operations-per-second: 50, sessions: true}
duration: 4s
timeline:
  - {at: 1s, for: 500ms, crash: {on: leader, power: true}}
  - {at: 1s, for: 200ms, when: snapshot-taken, pause: it}
  - {at: 2s, for: 1s, disk: {on: one follower, latency: 10ms..50ms}}
`;
const build = new URL('../../../dist', import.meta.url).href;

/** Runs the scenario with the compiled lab, in a worker thread. */
const program = `
  const { parentPort, workerData: { build, text } } = require('node:worker_threads');
  (async () => {
    const { parseScenario } = await import(build + '/lab/scenarios/parser/parse.js');
    const { runScenario } = await import(build + '/lab/scenarios/runner/run-scenario.js');
    const { digest } = await runScenario(parseScenario({ text, file: 'worker.yaml' }), { seed: 7 });
    parentPort.postMessage(digest);
  })();
`;

it('the same seed gives the same run in a worker and in the main thread', async () => {
  const { digest } = await runScenario(parseScenario({ text, file: 'main.yaml' }), { seed: 7 });
  const worker = new Worker(program, { eval: true, workerData: { build, text } });
  expect(await once(worker, 'message')).toEqual([digest]);
  await worker.terminate();
});

it('observing a simulated run does not change its digest (the hash of all its events)', async () => {
  const scenario = parseScenario({ text, file: 'main.yaml' });
  const { digest, injections } = await runScenario(scenario, { seed: 7 });
  expect(injections).toHaveLength(3);
  const seen: string[] = [];
  const observe = ({ kind }: WorldObservation) => void seen.push(kind);
  expect((await runScenario(scenario, { seed: 7, observe })).digest).toBe(digest);
  expect(seen).toContain('crashed');
});
