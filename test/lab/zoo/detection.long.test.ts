import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { CertifyOptions } from '../../../lab/index.ts';
import { readRequestMutants } from '../../../lab/kontiki-tests/zoo/mutants/consensus/read-requests.ts';
import { placementMutants } from '../../../lab/kontiki-tests/zoo/mutants/runtime/placement.ts';
import { progressMutants } from '../../../lab/kontiki-tests/zoo/mutants/runtime/progress.ts';
import { archiveMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/archive.ts';
import { callerMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/callers.ts';
import { deployMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/deploys.ts';
import { guidePathMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/guide-path.ts';
import { queueMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/queues.ts';
import { serviceMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/service.ts';
import { sqlDatabaseMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/sqlite.ts';
import {
  staleWatchMutants,
  watchesMutants,
} from '../../../lab/kontiki-tests/zoo/mutants/services/watches.ts';
import { writesMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/writes.ts';
import { mutants } from '../../../lab/kontiki-tests/zoo/mutants.ts';
import { formatPage } from '../../../lab/reports/report/page/page.ts';
import { RunRecording } from '../../../lab/reports/report/page/run-recording.ts';
import { sqliteStateMachine } from '../../../src/sqlite/index.ts';
import type { FileStorageOptions } from '../../../src/storage/index.ts';
import { itInBrowser } from '../../browser/browser.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { oldFilesWorkload } from '../certification/old-files.ts';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild, mutatedSqlite } from './mutated-build.ts';
import * as scenarios from './scenarios.ts';
import { sqliteCases } from './sqlite-cases.ts';

interface ScenarioCase {
  readonly mutant: string;
  readonly scenario: string;
  /** The violation must occur with one of the seeds 1 to `seeds`. */
  readonly seeds: number;
  readonly checker: string;
  readonly message: RegExp;
}

interface CertificationCase {
  readonly mutant: string;
  readonly storage?: Pick<FileStorageOptions, 'backend' | 'segmentBytes'>;
  /** The steps that every workload begins with. */
  readonly after?: typeof oldFilesWorkload;
  /** Default: 4000 crash states and no damaged states. */
  readonly states?: CertifyOptions;
  /** The shortest workload that fails. */
  readonly workload?: string;
  /** Patterns that the formatted certification result must match. */
  readonly report: readonly RegExp[];
}

const twice = /(took effect|was applied) twice/;
const powerLoss = /fault: +power loss/;

const scenarioCases: readonly ScenarioCase[] = [
  ...['failover-misses-hosted-groups', 'failover-waits-for-the-backoff'].map((mutant) => ({
    mutant,
    scenario: scenarios.hostOfIdleGroupKilled,
    seeds: 1,
    checker: 'new-leader-within',
    message: /none of n1, n3 led a later term/,
  })),
  {
    mutant: 'failover-forgets-an-earlier-promise',
    scenario: scenarios.leaderCutOffAfterARestart,
    seeds: 20,
    checker: 'vote-justified',
    message: /had promised the leader of term \d+ not to vote/,
  },
  {
    mutant: 'rollback-stays-with-a-follower',
    scenario: readFileSync(
      new URL('../../../scenarios/found/one-follower-knows-the-rollback.yaml', import.meta.url),
      'utf8',
    ),
    seeds: 20,
    checker: 'serves-while-it-can',
    message: /nothing acknowledged/,
  },
  {
    mutant: 'failover-refusal-sticks',
    scenario: scenarios.busyLeaderKilled,
    seeds: 10,
    checker: 'new-leader-within',
    message: /within 200 ms none of/,
  },
  {
    mutant: 'transfer-names-a-later-leader',
    scenario: readFileSync(
      new URL('../../../scenarios/found/transfer-names-a-later-leader.yaml', import.meta.url),
      'utf8',
    ),
    seeds: 40,
    checker: 'outcome-is-true',
    message: /^transferLeadership\(n\d\) on n\d resolved with/,
  },
  {
    mutant: 'acknowledge-from-memory',
    scenario: scenarios.noFaults,
    seeds: 3,
    checker: 'durable-before-send',
    message: /holds up to entry \d+, but its log was durable only up to entry \d+$/,
  },
  {
    mutant: 'change-called-done-too-early',
    scenario: scenarios.twoJoin,
    seeds: 1,
    checker: 'membership',
    message:
      /^the operator asked to add n4, n5, and n\d reported success with configuration \d+\.\d+, which does not contain the requested change$/,
  },
  {
    mutant: 'change-refused-and-made',
    scenario: scenarios.twoJoin,
    seeds: 1,
    checker: 'membership',
    message: /n\d answered: membership change refused: never comes back$/,
  },
  {
    mutant: 'change-without-joint',
    scenario: scenarios.twoAtOnce,
    seeds: 3,
    checker: 'configuration-overlap',
    message: /are disjoint quorums$|may not follow/,
  },
  {
    mutant: 'commit-of-an-old-term',
    scenario: scenarios.leaderChurn,
    seeds: 10,
    checker: 'commit-quorum',
    message: /by counting the replicas of an entry from an older term$/,
  },
  {
    mutant: 'committed-position-term-unchecked',
    scenario: scenarios.overwriteRots,
    seeds: 40,
    checker: 'commit-quorum',
    message: /as committed, but the committed entry at that index has term \d+$/,
  },
  {
    mutant: 'evicted-session-taken-for-new',
    scenario: scenarios.fewSessions,
    seeds: 10,
    checker: 'acknowledged-writes',
    message: twice,
  },
  {
    mutant: 'group-never-wakes',
    scenario: scenarios.idleGroupLosesLeader,
    seeds: 1,
    checker: 'quiescent-follower-wakes',
    message: /is still quiescent \d+ ms after it lost its leader, n1$/,
  },
  {
    mutant: 'half-of-a-joint',
    scenario: scenarios.slowOldVoters,
    seeds: 12,
    checker: 'commit-quorum',
    message: /of 3 voters only n\d held it durably$/,
  },
  {
    mutant: 'local-read-before-the-replay',
    scenario: scenarios.restarts,
    seeds: 3,
    checker: 'restart-replay',
    message: /answered a local read when it had applied only \d+ entries$/,
  },
  {
    mutant: 'nobody-campaigns',
    scenario: scenarios.longLeaderCrash,
    seeds: 1,
    checker: 'serves-while-it-can',
    message: /with nothing acknowledged, although a quorum was healthy/,
  },
  {
    mutant: 'retry-applied-twice',
    scenario: scenarios.retriedWrites,
    seeds: 3,
    checker: 'acknowledged-writes',
    message: twice,
  },
  {
    mutant: 'second-vote-after-restart',
    scenario: scenarios.restarts,
    seeds: 3,
    checker: 'monotone',
    message: /had a vote for n\d in term \d+ and now has no vote$/,
  },
  {
    mutant: 'local-read-goes-backwards',
    scenario: scenarios.localReadsFailOver,
    seeds: 5,
    checker: 'monotonic-reads',
    message: /which misses entry \d+/,
  },
  {
    mutant: 'long-query-is-resent',
    scenario: scenarios.longQueriesLoseAnswers,
    seeds: 5,
    checker: 'long-queries-stay',
    message: /had run it and was still running$/,
  },
  {
    mutant: 'session-lost-with-the-log',
    scenario: scenarios.retriedWrites,
    seeds: 3,
    checker: 'exactly-once',
    message: /refused \(session-gone\)/,
  },
  {
    mutant: 'snapshot-of-another-group',
    scenario: scenarios.groupsLoseLeaders,
    seeds: 3,
    checker: 'log-matching',
    message: /after entry \d+ of term \d+, which no replica ever wrote$/,
  },
  {
    mutant: 'snapshot-of-tomorrow',
    scenario: scenarios.twoAtOnce,
    seeds: 10,
    checker: 'configuration-overlap',
    message:
      /(stored a snapshot|compacted its log so that it begins) after entry \d+ with configuration \d+\.\d+, but/,
  },
  {
    mutant: 'snapshot-without-a-key',
    scenario: scenarios.wipedFollower,
    seeds: 1,
    checker: 'replica-equality',
    message: /different states after entry \d+ \(contents \d+ and \d+\)$/,
  },
  {
    mutant: 'snapshot-without-session-results',
    scenario: scenarios.retriedWrites,
    seeds: 10,
    checker: 'acknowledged-writes',
    message: twice,
  },
];

const certificationCases: readonly CertificationCase[] = [
  {
    mutant: 'acknowledge-before-sync',
    workload: 'open, append',
    report: [powerLoss, /expected: .*entries 1:1/],
  },
  {
    mutant: 'cut-and-append-in-two-writes',
    workload: 'open, append, replace',
    report: [/expected: .*entries 1:1.*entries 1:2/, /found: .*no entries/],
  },
  {
    mutant: 'damage-taken-for-a-torn-tail',
    states: { crashStates: 0, damagedStates: 4000 },
    workload: 'open, append',
    report: [/fault: .*\.blocks/, /found: .*no entries/],
  },
  {
    mutant: 'deleted-before-its-floor',
    storage: { backend: 'level' },
    workload: 'open, append, compact',
    report: [powerLoss, /expected: .*1/],
  },
  {
    mutant: 'deleted-before-moved',
    storage: { segmentBytes: 4096 },
    after: oldFilesWorkload,
    states: { crashStates: 1, damagedStates: 0 },
    report: [powerLoss],
  },
  {
    mutant: 'rename-without-directory-sync',
    workload: 'open',
    report: [
      powerLoss,
      /found: .*been cut off from power: .*the identity file is missing, but there is a log/,
    ],
  },
  {
    mutant: 'term-and-vote-in-two-writes',
    workload: 'open, vote',
    report: [/expected: .*term 0, no vote.*term 1, voted for n2/, /found: .*term 1, no vote/],
  },
];

/** The mutant whose violation the report test renders. */
const reportMutant = 'commit-without-a-quorum';

it.each(scenarioCases)('the $checker checker detects the deliberately inserted bug $mutant', async (row) => {
  const run = await firstViolation(await mutatedBuild(row.mutant), row.scenario, row.seeds, row.checker);
  expect(run?.violation).toMatchObject({ checker: row.checker, message: expect.stringMatching(row.message) });
  expect(run?.trace.length).toBeGreaterThan(10);
});

it.each(certificationCases)(
  'storage certification detects the deliberately inserted bug $mutant',
  async (row) => {
    const { certifyAfter, fileStorage, formatCertification } = await mutatedBuild(row.mutant);
    const result = await certifyAfter(
      row.after ?? [],
      (platform) => fileStorage({ directory: '/data', backend: 'files', ...row.storage, platform }),
      row.states ?? { crashStates: 4000, damagedStates: 0 },
    );
    const report = formatCertification(result);
    expect(result.failure, report).toMatchObject({ workload: row.workload ?? expect.any(String) });
    for (const pattern of row.report) expect(report).toMatch(pattern);
  },
);

it.each(sqliteCases)(
  'a check of the SQLite adapter passes, but fails with the mutant $mutant',
  async (row) => {
    await row.check(sqliteStateMachine);
    const mutated = await mutatedSqlite(row.mutant);
    await expect(row.check(mutated.sqliteStateMachine)).rejects.toThrow(row.message);
  },
);

it('every deliberate bug (mutant) that `npm run zoo` skips by default has a test', () => {
  const tested = [...scenarioCases, ...certificationCases, ...sqliteCases].map(({ mutant }) => mutant);
  const skipped = mutants.filter(({ testOnly }) => testOnly).map(({ name }) => name);
  expect(skipped).not.toEqual([]);
  // `npm run campaign hosts` and `npm run campaign sql` require that all of these mutants are detected.
  const inCampaign = [...placementMutants, ...serviceMutants, ...sqlDatabaseMutants].map(({ name }) => name);
  // reads.long.test.ts detects all of these.
  tested.push(...readRequestMutants.map(({ name }) => name));
  // progress.long.test.ts and varied-runs.long.test.ts detect all of these.
  tested.push(...progressMutants.map(({ name }) => name));
  // writes.long.test.ts and watches.long.test.ts detect all of these.
  tested.push(...[...writesMutants, ...watchesMutants, ...staleWatchMutants].map(({ name }) => name));
  // deploys.long.test.ts detects all of these.
  tested.push(...deployMutants.map(({ name }) => name));
  // guide-path.long.test.ts detects all of these.
  tested.push(...guidePathMutants.map(({ name }) => name));
  // callers.long.test.ts detects all of these.
  tested.push(...callerMutants.map(({ name }) => name));
  // archive.long.test.ts detects all of these.
  tested.push(...archiveMutants.map(({ name }) => name));
  // queues.long.test.ts detects all of these.
  tested.push(...queueMutants.map(({ name }) => name));
  expect([...tested, reportMutant, ...inCampaign]).toEqual(expect.arrayContaining(skipped));
});

itInBrowser(
  'the HTML report of a violation shows its time, its message and the logs around the entry',
  async (open) => {
    const { parseScenario, runScenario } = await mutatedBuild(reportMutant);
    const recording = new RunRecording();
    const result = await runScenario(parseScenario({ file: 'planted.yaml', text: 'duration: 3s\n' }), {
      seed: 1,
      observe: (observation) => recording.observe(observation),
      onOperations: (operations) => {
        recording.operations = operations;
      },
    });
    expect(result.violation?.checker).toBe('commit-quorum');
    const message = result.violation?.message ?? '';
    const folder = temporaryFolder();
    const file = join(folder, 'run.html');
    writeFileSync(file, formatPage([result], { result, recording }));
    const page = await open(file);
    await page.getByText(message).waitFor();
    const logs = page.getByRole('table', { name: /^The last known log of each replica around that entry/ });
    expect(await logs.getByRole('columnheader').allTextContents()).toContain(
      /entry (\d+)/.exec(message)?.[1],
    );
    expect(await logs.getByRole('row').allTextContents()).toHaveLength(4);
    await page.getByRole('button', { name: 'the violation' }).click();
    await page.getByRole('heading', { name: /^At / }).waitFor();
  },
);
