import { expect, it } from 'vitest';
import * as lab from '../../../lab/index.ts';
import { writesMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/writes.ts';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

const CLUSTER = 'election-timeout: 150ms..300ms, heartbeat: 40ms';
const WORKLOAD = 'clients: 1, keys: 1, operations-per-second: 5, timeout: 300ms';
const SEEDS = 4;

const scenarios = {
  // Members with different editions could not agree on their commands.
  alone: `
duration: 1s
cluster: {${CLUSTER}, replicas: 1}
workload: {${WORKLOAD}, definition: {replicate: writes}}`,
  busy: `
duration: 2s
cluster: {${CLUSTER}, slices: {steps: 2}}
workload: {${WORKLOAD}, sessions: true, bursts: {every: 500ms}, definition: {replicate: writes}}`,
  changeover: `
duration: 3s
cluster: {${CLUSTER}}
network: {latency: 20ms..30ms}
workload: {${WORKLOAD}, bursts: {every: 1s}, definition: {replicate: changeover}}
timeline: [{at: 0ms, upgrade: {on: all, do: deploy, version: 2}}, {at: 2s, upgrade: {on: leader, do: activate, version: 2}}]`,
  // Automatic activation leaves the changeover to the operator, so the lab must ask for it.
  automatic: `
duration: 1s
cluster: {${CLUSTER}, hooks: {activation: automatic}}
workload: {${WORKLOAD}, definition: {replicate: changeover}}
timeline: [{at: 0ms, upgrade: {on: all, do: deploy, version: 2}}]`,
  tables: `
duration: 6s
cluster: {${CLUSTER}}
workload: {${WORKLOAD}, definition: {replicate: writes, tree-entries: 3}}
timeline: [{at: 1s, for: 1s, clock: {on: all, offset: 2s}}, {at: 4s, transfer-leadership: one follower}]`,
  // Each leader may have another edition of the code.
  editions: `
duration: 8s
cluster: {${CLUSTER}}
workload: {${WORKLOAD}, definition: {replicate: writes}}
timeline: [{at: 2s, transfer-leadership: n1}, {at: 4s, transfer-leadership: n2}, {at: 6s, transfer-leadership: n3}]`,
  corrections: `
duration: 6s
cluster: {${CLUSTER}}
workload: {${WORKLOAD}, outside: all, definition: {replicate: writes}}`,
  // The operator begins while the cluster still replicates commands.
  'early imports': `
duration: 2s
cluster: {${CLUSTER}}
workload: {${WORKLOAD}, outside: all, definition: {replicate: changeover}}`,
  heavy: `
duration: 6s
cluster: {${CLUSTER}, limits: {request-weight: 80KiB}}
workload: {${WORKLOAD}, definition: {replicate: writes}}`,
  'heavy replays': `
duration: 2s
cluster: {${CLUSTER}, limits: {request-weight: 12KiB}}
workload: {${WORKLOAD}, definition: {replicate: commands}}`,
  expiry: `
duration: 4s
cluster: {${CLUSTER}, sessions: {timeout: 1s}, options: {node: {sessionTimeStepMaxMs: 20}}}
workload: {${WORKLOAD}, sessions: true, definition: {replicate: writes}}`,
  // The cut-off leader appends more entries than its successor, so only the term shows that its draft is outdated.
  reelection: `
duration: 3s
cluster: {${CLUSTER}}
workload: {${WORKLOAD}, definition: {replicate: writes}}
timeline:
  - {at: 0ms, transfer-leadership: n1}
  - {at: 500ms, for: 600ms, partition: n1}
  - {at: 510ms, for: 1ms, burst: 100, disk: {on: n1, latency: 0ms..1ms}}
  - {at: 1400ms, transfer-leadership: n1}`,
};

const WRONG_DRAFT = /but the (draft had|model has)/;
const UNRUN_CALL = /a call that its leader has not run/;
const cases: Record<string, readonly [keyof typeof scenarios, RegExp, seeds?: number]> = {
  'writes-are-not-activated': ['alone', /the data has the mode `replicate: 'commands'`/],
  'scan-sees-its-writes': ['tables', WRONG_DRAFT],
  'replayed-list-is-weighed': ['heavy replays', /too-large.*but the model has/],
  'caught-list-succeeds': ['heavy', WRONG_DRAFT, 16],
  'heavy-handler-keeps-its-writes': ['heavy', WRONG_DRAFT],
  'draft-is-copied-early': ['changeover', /but the (draft had|model has)|has not run/],
  'calls-follow-the-changeover': ['changeover', UNRUN_CALL],
  'draft-misses-writes-in-flight': ['busy', WRONG_DRAFT],
  'draft-asks-applied-sessions': ['busy', WRONG_DRAFT],
  'draft-misses-session-timestamps': ['expiry', WRONG_DRAFT],
  'draft-outlives-its-term': ['reelection', WRONG_DRAFT],
  'correction-replaces-a-changed-row': ['corrections', /the correction at entry/],
  'import-replaces-a-row': ['corrections', /the import at entry/],
  'import-passes-a-refused-row': ['corrections', /the import at entry/],
  'reads-see-the-draft': ['busy', WRONG_DRAFT],
  'unique-index-refuses-its-holder': ['tables', WRONG_DRAFT],
  'unique-index-is-not-checked': ['tables', WRONG_DRAFT],
  'page-repeats-its-cursor': ['tables', WRONG_DRAFT],
  'changed-key-is-not-noticed': ['editions', WRONG_DRAFT],
  'date-fires-early': ['tables', /the timer alarm/],
  'date-leaves-the-delay': ['tables', /the timer alarm/],
  'migration-loses-its-timer': ['automatic', /the timer alarm:version 2, .* overdue/],
  'encoded-result-is-read-as-text': ['busy', /a call threw/],
  'tree-changes-a-shared-child': ['tables', WRONG_DRAFT],
  'refusal-keeps-its-sequences': ['busy', /but the model has/],
};

it.each(Object.entries(scenarios))('the scenario %s passes without a mutant', async (_, scenario) => {
  expect((await firstViolation(lab, scenario, 1))?.violation).toBeUndefined();
});

/** This mutant needs a generated scenario, which deploys.long.test.ts has. */
const names = writesMutants.map(({ name }) => name).filter((name) => name !== 'call-waits-for-later-schemas');

it.each(names)('the mutant %s is caught', async (mutant) => {
  const [scenario, message, seeds = SEEDS] = cases[mutant] ?? expect.unreachable();
  const run = await firstViolation(await mutatedBuild(mutant), scenarios[scenario], seeds);
  expect(run?.violation?.message).toMatch(message);
  // The tests above run only the first seed without a mutant.
  if (run !== null && run.seed > 1)
    expect(
      (
        await lab.runScenario(lab.parseScenario({ text: scenarios[scenario], file: 'planted.yaml' }), {
          seed: run.seed,
        })
      ).violation,
    ).toBeNull();
});
