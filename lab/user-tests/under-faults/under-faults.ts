import { emitWarning } from 'node:process';
import * as fc from 'fast-check';
import type { Definition } from '../../../src/definition/define.ts';
import { defaultSeed, SEEDS } from '../../support/default-seed.ts';
import { outOfTime } from '../../support/undecided.ts';
import type { RunResult } from '../../worlds/world/results/run-result.ts';
import { withSandbox } from '../sandbox/sandbox.ts';
import { observeSources } from '../sandbox/state-machine/observe-sources.ts';
import { type Gap, undecidedFor } from '../search/gaps.ts';
import { withProgress } from '../search/progress.ts';
import { warnOfOtherRelease } from '../search/replay-release.ts';
import { findFailure } from '../search/search.ts';
import { Budget, GAP_SEARCH_FACTOR, type Limits, SEARCH_UNTIL } from './budget.ts';
import { QueryErrors } from './calls/query-errors.ts';
import {
  type ClusterOutcome,
  type ClusterTrial,
  playClusterTrial,
  runClusterTrial,
} from './cluster/cluster-trial.ts';
import { RESTARTING } from './cluster/generate-faults.ts';
import type { ScenarioPlayOptions } from './cluster/scenario-play.ts';
import { type ClusterSearch, generateTrial, shrinkTrial, shrunkBy } from './cluster/search-clusters.ts';
import { learnCompletedQueues } from './completed-queues.ts';
import { generatorsOf, withoutDefinition } from './definition.ts';
import { describeClusterFailure, describeStandaloneFailure } from './describe-failure.ts';
import { type Fault, StateMachineAtFault } from './fault.ts';
import { fingerprintOf } from './fingerprint.ts';
import { examineNewInstances } from './instance/new-instances.ts';
import { QueryWaits, Subject, type Traits } from './instance/subject.ts';
import { doQueriesWaitForCommands } from './instance/waiting-queries.ts';
import {
  type AnyStateMachine,
  DEFAULT_FAMILIES,
  type DefinitionUnderFaultsOptions,
  type UnderFaultsOptions,
  type UnderFaultsReport,
} from './options.ts';
import { blameOutsideState } from './outside-state.ts';
import { proposable } from './proposable-commands.ts';
import {
  type ClusterReplay,
  parseReplay,
  type Replay,
  withChoices,
  withOrigin,
  withShrunkCommands,
} from './replay.ts';
import { repeatCommitted, shrinkCommitted } from './standalone/committed-calls.ts';
import { pausesFor, sequenceTrial } from './standalone/draw-trials.ts';
import { faultOf } from './standalone/run-trial.ts';
import { repeatShrunk, type StandaloneFailure, shrink } from './standalone/shrink.ts';
import { StandalonePhase } from './standalone/standalone-phase.ts';
import { validateOptions } from './validate-options.ts';
import { ignoredExpectations, OTHER_VALUES, refusedCommands, warningsOf } from './warnings.ts';

/**
 * Tests a state machine in two phases. It first runs standalone on random command sequences, which exposes
 * most bugs within milliseconds. It then runs as the replicated state machine of simulated clusters whose
 * replicas crash, pause, are partitioned and lose their disks. A failure is shrunk to the smallest case
 * found.
 *
 * @returns Statistics of the test, if it finds no bug.
 * @throws StateMachineAtFault if it finds a bug.
 * @throws TestUndecided if it could not test a handler, or if `timeMs` was too short.
 */
export function underFaults<Of extends Definition>(
  options: DefinitionUnderFaultsOptions<Of>,
): Promise<UnderFaultsReport>;
/** Tests a hand-written state machine in the same way. */
export function underFaults<Machine extends AnyStateMachine>(
  options: UnderFaultsOptions<Machine>,
): Promise<UnderFaultsReport>;
export async function underFaults(options: object): Promise<UnderFaultsReport> {
  return withProgress('underFaults', () => underFaultsWithin(options, {}));
}

/** Like `underFaults`, for `kontiki fuzz --machine` and for Kontiki's own tests. */
export function underFaultsWithin(options: object, limits: Limits): Promise<UnderFaultsReport> {
  return withTrials(options, (trials) => trials.run(), limits);
}

/**
 * Runs the `scenario` of the options once, for `kontiki run --machine`. No limit on real time applies, so a seed always
 * gives the same result.
 *
 * @param traits - If set, `searchWithoutCluster` has passed, and only the cluster runs.
 * @throws StateMachineAtFault if the state machine fails even without a cluster.
 */
export function playOnMachine(
  options: UnderFaultsOptions<AnyStateMachine>,
  playOptions: ScenarioPlayOptions,
  traits?: Traits,
): Promise<RunResult> {
  return withTrials(forScenario(options), (trials) => trials.play(playOptions, traits));
}

/** The message of the failure that a search has found, or else what it has learned. */
export type SearchOutcome = { readonly message: string } | { readonly traits: Traits };

/** Runs the part of `playOnMachine` that comes before the cluster. */
export async function searchWithoutCluster(
  options: UnderFaultsOptions<AnyStateMachine>,
  seed: number,
): Promise<SearchOutcome> {
  try {
    return { traits: await withTrials(forScenario(options), (trials) => trials.searchBeforePlay(seed)) };
  } catch (error) {
    if (error instanceof StateMachineAtFault) return { message: error.message };
    throw error;
  }
}

function forScenario(options: UnderFaultsOptions<AnyStateMachine>): object {
  return { ...options, replay: undefined, runs: undefined, timeMs: undefined };
}

async function withTrials<Result>(
  given: object,
  work: (trials: Trials) => Promise<Result>,
  limits: Limits = {},
): Promise<Result> {
  const options = withoutDefinition(given);
  validateOptions(options);
  const subject = new Subject(options);
  return withSandbox([observeSources], async () => {
    try {
      await learnCompletedQueues(options);
      return await work(new Trials(subject, options, new Budget(options, limits)));
    } finally {
      await subject.releaseAll();
    }
  });
}

class Trials {
  readonly #options: UnderFaultsOptions<AnyStateMachine>;
  readonly #budget: Budget;
  readonly #standalone: StandalonePhase;
  readonly #subject: Subject;
  readonly #search: ClusterSearch;
  readonly #seed: number;
  readonly #replay: Replay | null;
  readonly #inClusters = { clusters: 0, commands: 0, faults: 0 };

  constructor(subject: Subject, options: UnderFaultsOptions<AnyStateMachine>, budget: Budget) {
    this.#budget = budget;
    this.#options = options;
    this.#subject = subject;
    this.#replay = options.replay === undefined ? null : parseReplay(options.replay);
    const machine = examineNewInstances(subject);
    subject.queryErrors = new QueryErrors(subject);
    const { commands, queries, replicas = 3, faults = DEFAULT_FAMILIES, scenario = null } = options;
    const noArguments = machine.query.length === 0 ? fc.constant(undefined) : null;
    this.#search = {
      subject: this.#subject,
      commands: proposable(commands as unknown as fc.Arbitrary<unknown>, subject.codec),
      queries: (queries ?? noArguments) as unknown as fc.Arbitrary<unknown> | null,
      replicas,
      families: faults,
      scenario,
    };
    this.#standalone = new StandalonePhase(this.#search, budget, (replay) => this.#completed(replay));
    this.#seed = options.seed ?? defaultSeed();
  }

  async run(): Promise<UnderFaultsReport> {
    await this.#allowingWaits(() => this.#runPhases());
    const report = { seed: this.#seed, ...this.#tried };
    const warnings = this.#replay === null ? this.#warnings() : this.#warningsOfReplay(this.#replay);
    if (warnings.length > 0)
      emitWarning(`underFaults passed, but tested little: ${warnings.join('; ')}.`, {
        code: 'KONTIKI_TESTED_LITTLE',
      });
    const all = [...warnOfOtherRelease('underFaults', this.#options.replay), ...warnings];
    return all.length === 0 ? report : { ...report, warnings: all };
  }

  async searchBeforePlay(seed: number): Promise<Traits> {
    await this.#allowingWaits(() => this.#standalone.run(seed));
    return this.#subject.traits;
  }

  play(options: ScenarioPlayOptions, traits?: Traits): Promise<RunResult> {
    const subject = this.#subject;
    if (traits !== undefined) subject.adopt(traits);
    return this.#allowingWaits(async () => {
      if (traits === undefined) await this.searchBeforePlay(options.seed);
      const result = await playClusterTrial(subject, generateTrial(this.#search, options.seed), options);
      return { ...result, notes: this.#gaps().map(({ message }) => message) };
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
    const { coverage, isPersistent } = this.#subject;
    const { runs } = this.#options;
    return warningsOf(this.#tried, coverage, {
      clusters: runs !== 0,
      faults: (scenario?.timeline ?? families).length > 0,
      resumes: isPersistent && scenario === null && families.some((family) => RESTARTING.includes(family)),
      isPersistent,
    }).concat(scenario === null ? [] : ignoredExpectations(scenario));
  }

  #warningsOfReplay(replay: Replay): string[] {
    const { fingerprint } = replay;
    return fingerprint === null || fingerprint === fingerprintOf(this.#search, replay) ? [] : [OTHER_VALUES];
  }

  /** Adds the fingerprint and the release to a failure's replay string. */
  #completed(replay: string): string {
    return withOrigin(replay, fingerprintOf(this.#search, parseReplay(replay)));
  }

  /** Returns the handlers that the test has not exercised, unless the options declare them. */
  #gaps(): Gap[] {
    const { coverage, queryErrors, gaps } = this.#subject;
    return [
      ...refusedCommands(coverage),
      ...(generatorsOf(this.#options)?.gaps() ?? []),
      // A state machine that has no queries may refuse the call that it gets without an arbitrary.
      ...(this.#options.queries === undefined ? [] : (queryErrors?.gaps() ?? [])),
    ].filter(({ name }) => !gaps.includes(name));
  }

  async #runPhases(): Promise<void> {
    const replay = this.#replay;
    if (replay?.kind === 'cluster') await this.#replayCluster(replay);
    else if (replay !== null) await this.#standalone.replay(replay);
    else {
      await this.#standalone.run(this.#seed);
      await this.#searchClusters();
      this.#checkMinimum();
      await this.#closeGaps();
    }
  }

  async #searchClusters(): Promise<void> {
    const [budget, tried] = [this.#budget, this.#inClusters];
    const hasTime = budget.until(SEARCH_UNTIL);
    const first = this.#seed;
    const failed = await findFailure({
      *draw() {
        while (tried.clusters < budget.clusters && hasTime()) yield (first + tried.clusters) % SEEDS;
      },
      run: async (seed) => {
        const outcome = await this.#runCluster(seed);
        const sequences = budget.sequencesAfter(tried.clusters, this.#subject.hasFiles);
        if (outcome.fault === null) await this.#standalone.runSequences(first, sequences, hasTime);
        return outcome;
      },
      signatureOf: ({ fault }) => fault?.kind ?? null,
    });
    if (failed !== null) await this.#shrinkAndThrow(failed, null);
    if (budget.fillsTime) await this.#standalone.runSequences(this.#seed, Infinity, hasTime);
  }

  #checkMinimum(): void {
    const { clusters } = this.#inClusters;
    const sequencesMin = this.#budget.sequencesMin(this.#subject.hasFiles);
    if (this.#standalone.work < sequencesMin || clusters < Math.min(1, this.#budget.clusters))
      throw outOfTime('underFaults', `${sequencesMin} sequences and one cluster`);
  }

  /** A correct handler may succeed only in a rare state, so the search goes on before the test fails. */
  async #closeGaps(): Promise<void> {
    const hasTime = this.#budget.until(1);
    await this.#standalone.runSequences(
      this.#seed,
      GAP_SEARCH_FACTOR * this.#budget.sequences(this.#subject.hasFiles),
      () => hasTime() && this.#gaps().some(({ isByChance }) => isByChance),
    );
    const gaps = this.#gaps();
    if (gaps.length > 0)
      throw undecidedFor('underFaults', gaps, this.#seed, generatorsOf(this.#options)?.origins.advice);
  }

  /** If the shrunk cluster passes, the whole one runs too, because a partial fix may leave it failing. */
  async #replayCluster({ seed, choices, shrunk }: ClusterReplay): Promise<void> {
    if (choices !== null) {
      const outcome = await this.#outcomeOf(shrunkBy(generateTrial(this.#search, seed), choices));
      if (outcome.fault !== null) {
        this.#inClusters.clusters += 1;
        if (shrunk === null) this.#throwForCluster(outcome, choices);
        const found = await repeatCommitted(this.#search, outcome, shrunk);
        if (found !== null) this.#throwForCommitted(found, outcome, choices);
        this.#inClusters.clusters -= 1;
      }
    }
    const whole = await this.#runCluster(seed);
    if (whole.fault !== null) await this.#shrinkAndThrow(whole, choices === null ? shrunk : null);
  }

  async #runCluster(seed: number): Promise<ClusterOutcome> {
    const outcome = await this.#outcomeOf(generateTrial(this.#search, seed));
    if (outcome.isAborted) return outcome;
    this.#inClusters.clusters += 1;
    this.#inClusters.commands += outcome.commands.length;
    this.#inClusters.faults += outcome.injections.length;
    return outcome;
  }

  /**
   * Runs a cluster. A replay has skipped the searches that find the fields that may differ between replicas, such as a count of
   * snapshots. If its replicas differ, the first test case looks for such fields, and the cluster runs again without them.
   */
  async #outcomeOf(trial: ClusterTrial): Promise<ClusterOutcome> {
    const subject = this.#subject;
    const outcome = await runClusterTrial(subject, trial, this.#budget.until(SEARCH_UNTIL));
    if (this.#replay === null || subject.isDefined || outcome.fault?.kind !== 'replicas-differ')
      return outcome;
    const known = subject.traits.ignoredFields.length;
    await faultOf(subject, sequenceTrial(this.#search, trial.seed, 0));
    return subject.traits.ignoredFields.length === known ? outcome : runClusterTrial(subject, trial);
  }

  /**
   * Shrinks a failure found in a simulated cluster, and throws it as `StateMachineAtFault`. If the same
   * commands also fail on a single state machine, that simpler reproduction is reported instead.
   *
   * @param shrunk - How an earlier test has shrunk those commands, if this is its replay.
   */
  async #shrinkAndThrow(first: ClusterOutcome, shrunk: bigint | null): Promise<never> {
    const found = await this.#findWithoutCluster(first, shrunk);
    // Only the cluster can regenerate these commands, so the `replay` string must refer to it.
    if (found !== null)
      this.#throwForStandalone(found, withShrunkCommands(`cluster:${first.trial.seed}`, found.shrunk));
    await this.#throwIfCommandsSuffice(first, []);
    const { smallest, choices } = await shrinkTrial(this.#subject, first, this.#budget);
    if (smallest !== first) await this.#throwIfCommandsSuffice(smallest, choices);
    this.#throwForCluster(smallest, choices);
  }

  /** Runs a cluster's commands as an ordinary sequence. */
  async #findWithoutCluster(
    { commands, queries, trial: { seed } }: ClusterOutcome,
    shrunk: bigint | null,
  ): Promise<StandaloneFailure | null> {
    for (const snapshotAfter of [commands.length, Math.floor(commands.length / 2)]) {
      const trial = { seed, commands, pauses: pausesFor(commands, seed), snapshotAfter, queries };
      const fault = await faultOf(this.#subject, trial);
      if (fault === null) continue;
      const repeated = shrunk === null ? null : await repeatShrunk(this.#search, trial, shrunk);
      return repeated ?? shrink(this.#search, this.#budget, { fault, trial });
    }
    return null;
  }

  async #throwIfCommandsSuffice(outcome: ClusterOutcome, choices: readonly number[]): Promise<void> {
    const found = await shrinkCommitted(this.#search, outcome, this.#budget);
    if (found !== null) this.#throwForCommitted(found, outcome, choices);
  }

  #throwForCommitted(found: StandaloneFailure, { trial }: ClusterOutcome, choices: readonly number[]): never {
    this.#throwForStandalone(found, withChoices(`cluster:${trial.seed}`, choices, found.shrunk));
  }

  #throwForStandalone(found: StandaloneFailure, replay: string): never {
    const fault = blameOutsideState(this.#subject, found.fault);
    throw new StateMachineAtFault(
      describeStandaloneFailure({ ...found, fault }, this.#tried, this.#completed(replay)),
      fault.kind,
    );
  }

  #throwForCluster(smallest: ClusterOutcome, choices: readonly number[]): never {
    const replay = this.#completed(withChoices(`cluster:${smallest.trial.seed}`, choices));
    const fault = blameOutsideState(this.#subject, smallest.fault as Fault);
    throw new StateMachineAtFault(
      describeClusterFailure({ ...smallest, fault }, this.#tried, replay),
      fault.kind,
    );
  }

  get #tried(): Omit<UnderFaultsReport, 'seed' | 'warnings'> {
    return { sequences: this.#standalone.sequences, ...this.#inClusters };
  }
}
