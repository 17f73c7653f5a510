import { emitWarning } from 'node:process';
import fc from 'fast-check';
import type { Definition } from '../../src/definition/define.ts';
import type { RunResult } from '../world/results/run-result.ts';
import { type ClusterOutcome, playClusterTrial, runClusterTrial } from './cluster/cluster-trial.ts';
import { RESTARTING } from './cluster/generate-faults.ts';
import type { ScenarioPlayOptions } from './cluster/scenario-play.ts';
import { type ClusterSearch, generateTrial, shrinkTrial } from './cluster/search-clusters.ts';
import { withoutDefinition } from './definition.ts';
import { describeClusterFailure, describeStandaloneFailure } from './describe-failure.ts';
import { StateMachineAtFault } from './fault.ts';
import { interceptTimeAndRandomness } from './instance/environment.ts';
import { examineNewInstances } from './instance/new-instances.ts';
import { QueryWaits, Subject } from './instance/subject.ts';
import { doQueriesWaitForCommands } from './instance/waiting-queries.ts';
import {
  type AnyStateMachine,
  type DefinitionUnderFaultsOptions,
  faultFamilies,
  type UnderFaultsOptions,
  type UnderFaultsReport,
} from './options.ts';
import { proposable } from './proposable-commands.ts';
import { realNow } from './real-clock.ts';
import { clusterReplay, parseReplay } from './replay.ts';
import { faultOf, firstTrial, longTrial, searchStandalone } from './standalone/search-standalone.ts';
import { validateOptions } from './validate-options.ts';
import { ignoredExpectations, SEQUENCES, sequencesMin, warningsOf } from './warnings.ts';

const TIME_MS = 4_000;
/** The long test case costs about as much as this many random ones. */
const LONG_CASE_COST = 6;
/**
 * The fraction of the time budget after which testing without a cluster stops. The other `_UNTIL` constants
 * are the deadlines of the later phases. The time after the cluster phase is reserved for shrinking a
 * failure.
 */
const STANDALONE_UNTIL = 0.3;
/**
 * The fraction of the time budget after which the first simulated cluster stops its clients and faults. Its
 * shortened run is still checked, so that at least one cluster is tested however slow the machine or the
 * user's code is.
 */
const FIRST_CLUSTER_UNTIL = 0.6;
const CLUSTERS_UNTIL = 0.8;
const SHRINK_UNTIL = 0.95;
/**
 * The number of the clients' queries to reuse when trying to reproduce a cluster's failure on a single state
 * machine.
 */
const QUERIES_REPLAYED = 5;

/**
 * Tests a state machine in two phases. It first runs standalone on random command sequences, which exposes
 * most bugs within milliseconds. It then runs as the replicated state machine of simulated clusters whose
 * replicas crash, pause, are partitioned and lose their disks. A failure is shrunk to the smallest case
 * found.
 *
 * @returns Statistics of the test, if it finds no bug.
 * @throws StateMachineAtFault if it finds a bug.
 */
export function underFaults<Of extends Definition>(
  options: DefinitionUnderFaultsOptions<Of>,
): Promise<UnderFaultsReport>;
/** Tests a hand-written state machine in the same way. */
export function underFaults<Machine extends AnyStateMachine>(
  options: UnderFaultsOptions<Machine>,
): Promise<UnderFaultsReport>;
export async function underFaults(options: object): Promise<UnderFaultsReport> {
  return withTrials(options, (trials) => trials.run());
}

/**
 * Runs the `scenario` of the options once, for `kontiki run --machine`. No limit on real time applies, so a seed always
 * gives the same result.
 *
 * @throws StateMachineAtFault if the state machine fails even without a cluster.
 */
export function playOnMachine(
  options: UnderFaultsOptions<AnyStateMachine>,
  playOptions: ScenarioPlayOptions,
): Promise<RunResult> {
  return withTrials({ ...options, timeMs: 2 ** 30 }, (trials) => trials.play(playOptions));
}

async function withTrials<Result>(given: object, work: (trials: Trials) => Promise<Result>): Promise<Result> {
  const options = withoutDefinition(given);
  validateOptions(options);
  const subject = new Subject(options);
  const restoreGlobals = interceptTimeAndRandomness();
  try {
    return await work(new Trials(subject, options));
  } finally {
    await subject.releaseAll();
    restoreGlobals();
  }
}

class Trials {
  readonly #options: UnderFaultsOptions<AnyStateMachine>;
  readonly #beganAt = realNow();
  readonly #subject: Subject;
  readonly #search: ClusterSearch;
  readonly #seed: number;
  readonly #tried = { sequences: 0, clusters: 0, commands: 0, faults: 0 };

  constructor(subject: Subject, options: UnderFaultsOptions<AnyStateMachine>) {
    this.#options = options;
    this.#subject = subject;
    const machine = examineNewInstances(subject);
    const { commands, queries, replicas = 3, faults = faultFamilies, scenario = null } = options;
    const noArguments = machine.query.length === 0 ? fc.constant(undefined) : null;
    this.#search = {
      subject: this.#subject,
      commands: proposable(commands as unknown as fc.Arbitrary<unknown>, subject.codec),
      queries: (queries ?? noArguments) as unknown as fc.Arbitrary<unknown> | null,
      replicas,
      families: faults,
      scenario,
    };
    this.#seed = options.seed ?? Math.floor(Math.random() * SEEDS);
  }

  async run(): Promise<UnderFaultsReport> {
    await this.#allowingWaits(() => this.#runPhases());
    const report = { seed: this.#seed, ...this.#tried };
    const warnings = this.#options.replay === undefined ? this.#warnings() : [];
    if (warnings.length > 0)
      emitWarning(`underFaults passed, but tested little: ${warnings.join('; ')}.`, {
        code: 'KONTIKI_TESTED_LITTLE',
      });
    const uses = this.#subject.uses.describe();
    if (uses.length > 0)
      emitWarning('underFaults passed, but the state machine uses values that can differ between servers.', {
        code: 'KONTIKI_NONDETERMINISM',
        detail: [...uses, 'If they can affect the state or a result, put them into the command.'].join('\n'),
      });
    return warnings.length + uses.length === 0 ? report : { ...report, warnings: [...warnings, ...uses] };
  }

  play(options: ScenarioPlayOptions): Promise<RunResult> {
    const subject = this.#subject;
    return this.#allowingWaits(async () => {
      await this.#searchStandalone(options.seed, undefined, sequencesMin(subject.hasFiles));
      const result = await playClusterTrial(subject, generateTrial(this.#search, options.seed), options);
      const refusals = subject.coverage.accepted === 0 ? ['the state machine accepted no command'] : [];
      return { ...result, notes: [...refusals, ...subject.uses.describe()] };
    });
  }

  /** Starts the work again if it turns out that queries wait. */
  async #allowingWaits<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof QueryWaits)) throw error;
      this.#subject.queriesWait = await doQueriesWaitForCommands(this.#subject, this.#search, error.query);
      return work();
    }
  }

  #warnings(): string[] {
    const { families, scenario } = this.#search;
    const { coverage, isPersistent, hasFiles } = this.#subject;
    const { runs, timeMs } = this.#options;
    return warningsOf(this.#tried, coverage, {
      clusters: runs !== 0,
      runs: timeMs === undefined ? (runs ?? 0) : 0,
      faults: (scenario?.timeline ?? families).length > 0,
      resumes: isPersistent && scenario === null && families.some((family) => RESTARTING.includes(family)),
      isPersistent,
      hasFiles,
    }).concat(scenario === null ? [] : ignoredExpectations(scenario));
  }

  async #runPhases(): Promise<void> {
    const replay = parseReplay(this.#options.replay);
    if (replay?.kind === 'alone') await this.#searchStandalone(replay.seed, replay.path);
    else if (replay?.kind === 'long') await this.#runLongCase(replay.seed);
    else if (replay?.kind === 'cluster') await this.#runCluster(replay.seed, replay.endsAfterMs);
    else {
      await this.#searchStandalone(this.#seed);
      // The long case cannot be interrupted, so it runs only if the search has shown that there is time for it.
      if (!this.#subject.hasFiles && this.#tried.sequences >= LONG_CASE_COST)
        await this.#runLongCase(this.#seed);
      await this.#searchClusters();
    }
  }

  async #searchStandalone(seed: number, path?: string, runsMax = SEQUENCES): Promise<void> {
    const first = firstTrial(this.#search, seed);
    // The first test case ignores the time budget, because otherwise a slow machine could pass without
    // testing the state machine on its own at all.
    const fault = path === undefined ? await faultOf(this.#subject, first) : null;
    const { found: smallest, sequences } = await searchStandalone(this.#search, {
      seed,
      runsMax,
      timeMs: this.#remainingMs(path === undefined ? STANDALONE_UNTIL : SHRINK_UNTIL),
      examples: [first],
      skipsExamples: this.#subject.hasFiles && path === undefined && fault === null,
      ...(path === undefined ? {} : { path }),
    });
    this.#tried.sequences += Math.max(1, sequences);
    const unshrunk = fault === null ? null : { fault, trial: first, seed, path: FIRST_PATH, shrinks: 0 };
    const found = smallest ?? unshrunk;
    if (found === null) return;
    const text = describeStandaloneFailure(found, this.#tried, `alone:${found.seed}:${found.path}`);
    throw new StateMachineAtFault(text, found.fault.kind);
  }

  async #runLongCase(seed: number): Promise<void> {
    const trial = longTrial(this.#search, seed);
    const fault = await faultOf(this.#subject, trial);
    if (fault === null) return;
    const timeMs = this.#remainingMs(SHRINK_UNTIL) / 2;
    const { found } = await searchStandalone(this.#search, { seed, runsMax: 1, timeMs, examples: [trial] });
    const smallest = found ?? { fault, trial, seed, path: FIRST_PATH, shrinks: 0 };
    throw new StateMachineAtFault(
      describeStandaloneFailure(smallest, this.#tried, `long:${seed}`),
      smallest.fault.kind,
    );
  }

  async #searchClusters(): Promise<void> {
    const { runs = Number.POSITIVE_INFINITY } = this.#options;
    let longestMs = 0;
    // Always run at least one cluster, however busy the machine is, because otherwise the test could pass
    // without injecting any fault.
    while (
      this.#tried.clusters < runs &&
      (this.#tried.clusters === 0 || this.#remainingMs(CLUSTERS_UNTIL) > 0)
    ) {
      const beganAt = realNow();
      await this.#runCluster((this.#seed + this.#tried.clusters) % SEEDS);
      longestMs = Math.max(longestMs, realNow() - beganAt);
      if (this.#remainingMs(CLUSTERS_UNTIL) < longestMs) break;
    }
  }

  async #runCluster(seed: number, endsAfterMs: number | null = null): Promise<void> {
    const isReplay = this.#options.replay !== undefined;
    const isFirst = this.#tried.clusters === 0;
    const outcome = await runClusterTrial(
      this.#subject,
      { ...generateTrial(this.#search, seed), endsAfterMs },
      {
        mayContinue: () => isReplay || !isFirst || this.#remainingMs(FIRST_CLUSTER_UNTIL) > 0,
        hasTimeLeft: () => isFirst || this.#remainingMs(SHRINK_UNTIL) > 0,
      },
    );
    if (outcome.isAborted) return;
    this.#tried.clusters += 1;
    this.#tried.commands += outcome.commands.length;
    this.#tried.faults += outcome.injections.length;
    if (outcome.fault !== null) await this.#shrinkAndThrow(outcome);
  }

  /**
   * Shrinks a failure found in a simulated cluster, and throws it as `StateMachineAtFault`. If the same
   * commands also fail on a single state machine, that simpler reproduction is reported instead.
   */
  async #shrinkAndThrow(first: ClusterOutcome): Promise<never> {
    const { commands } = first;
    const sentQueries = first.trial.steps.filter(({ kind }) => kind === 'query').map(({ value }) => value);
    const queries = sentQueries.slice(0, QUERIES_REPLAYED);
    const snapshotPositions = [commands.length, Math.floor(commands.length / 2)];
    const { found } = await searchStandalone(this.#search, {
      seed: first.trial.seed,
      runsMax: snapshotPositions.length,
      timeMs: this.#remainingMs(SHRINK_UNTIL) / 2,
      examples: snapshotPositions.map((snapshotAfter) => ({ commands, snapshotAfter, queries })),
    });
    if (found !== null) {
      // The failure was reproduced without a cluster, but with commands taken from a cluster run. Only that
      // run can regenerate them, so the `replay` string in the report must refer to it.
      const replay = clusterReplay(first.trial);
      throw new StateMachineAtFault(describeStandaloneFailure(found, this.#tried, replay), found.fault.kind);
    }
    const smallest = await shrinkTrial(this.#subject, first, () => this.#remainingMs(SHRINK_UNTIL) > 0);
    const text = describeClusterFailure(smallest, this.#tried);
    throw new StateMachineAtFault(text, first.fault?.kind ?? 'stopped');
  }

  /**
   * Returns the milliseconds left until this fraction of the time budget is used up, or 0 if it already is.
   */
  #remainingMs(share: number): number {
    const { timeMs = TIME_MS } = this.#options;
    return Math.max(0, Math.floor(this.#beganAt + timeMs * share - realNow()));
  }
}

const SEEDS = 2 ** 31;
/**
 * The counterexample path (fast-check's identifier for a test case to replay) of the first test case that
 * fast-check runs.
 */
const FIRST_PATH = '0';
