import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runCommand } from '../../../../cli/lab/scenarios/run.ts';
import { runsToReport } from '../../../../cli/lab/scenarios/run-recorder.ts';
import { columnsOf } from '../../../../lab/reports/report/comparison/figures.ts';
import { comparisonMarkup } from '../../../../lab/reports/report/page/comparison-markup.ts';
import { originOf } from '../../../../lab/worlds/world/results/run-result.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { passedRun, undecidedRun, violatedRun } from '../../../lab/report/run-results.ts';
import { outcomeOf } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';

const rowsOf = (...results) => [{ results, latencies: new Map() }];

// Real processes keep only the recording of the violation that ran first.
it('reports the violation that ran first, and names the kept files of all', async () => {
  const runner = async (scenario, { seed }) => {
    const origin = { ...originOf(scenario), seed };
    const { replicas } = scenario.cluster;
    return replicas === 3 && seed === 1
      ? passedRun(origin)
      : violatedRun({ ...origin, kept: `kept-${replicas}-${seed}` });
  };
  const [env, report] = [testMachine(), join(temporaryFolder(), 'report.html')];
  const args = { scenarios: ['three-regions'], set: ['cluster.replicas=3,5'], runs: '2', report };
  const { out } = outcomeOf(await runCommand(args, env, runner), env);
  expect(readFileSync(report, 'utf8')).toContain(
    '<h2>The worst run: three-regions [cluster.replicas=5], seed 1',
  );
  for (const folder of ['kept-5-1', 'kept-3-2', 'kept-5-2']) expect(out).toContain(folder);
});

it('shows the undecided run in which clients waited longest', () => {
  const runs = [4, 9, 5].map((longestUnavailableMs) => undecidedRun({ longestUnavailableMs }));
  expect(runsToReport(runs, 'one')).toEqual([runs[1]]);
});

it('gives no figures for a subject that was never probed', () => {
  const operations = { attempted: 0, acknowledged: 0, failed: 0, unknown: 0 };
  const rows = rowsOf(undecidedRun({ operations, probes: { outage: null }, longestCommitStallMs: 0 }));
  const columns = columnsOf(rows).filter(({ heading }) => /longest|failed/.test(heading));
  expect(columns.flatMap(({ cells }) => cells)).toEqual(['-', '-']);
  expect(comparisonMarkup(rows)).not.toContain('<circle');
});

it("says beside the distributions where the clients' timeout decided the unavailability", () => {
  expect(comparisonMarkup(rowsOf(passedRun()))).not.toContain('outside: all');
  expect(comparisonMarkup(rowsOf(passedRun(), passedRun({ longestUnavailableIsTimeout: true })))).toMatch(
    /in 1 run, .*outside: all/,
  );
});

it('takes no figure from a run that stopped at a violation', async () => {
  const runner = async (scenario, { seed, onOperations }) => {
    const isStopped = scenario.cluster.replicas === 5 || seed === 3;
    const outcome = { kind: 'ok', atMs: isStopped ? 1 : 20, result: { kind: 'write' } };
    const call = { client: 0, calledAtMs: 0, call: { kind: 'write', key: 'k', value: 1 }, outcome };
    onOperations?.(Array(isStopped ? 500 : 100).fill(call));
    const origin = { ...originOf(scenario), seed };
    return isStopped
      ? violatedRun({ ...origin, longestCommitStallMs: 650 })
      : passedRun({ ...origin, longestCommitStallMs: 1000 * seed });
  };
  const [env, report] = [testMachine(), join(temporaryFolder(), 'report.html')];
  const args = { scenarios: ['three-regions'], set: ['cluster.replicas=3,5'], seed: '1', runs: '3', report };
  const { out } = outcomeOf(await runCommand(args, env, runner), env);
  expect(out).toMatch(/^3 +2 passed, 1 violated +1\.50 s +- +2\.00 s +20\.0 ms/m);
  expect(out).toMatch(/^5 +3 violated[ -]+$/m);
  expect(out).toContain('The figures leave out 4 runs');
  expect(readFileSync(report, 'utf8')).not.toContain('<circle class="violated"');
});
