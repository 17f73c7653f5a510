import { emitWarning } from 'node:process';
import fc from 'fast-check';
import type { Definition } from '../../src/definition/define.ts';
import { printable } from '../../src/platform/printable.ts';
import { realNow } from '../sandbox/real-clock.ts';
import { withSandbox } from '../sandbox/sandbox.ts';
import { observeSources } from '../sandbox/state-machine/observe-sources.ts';
import { defaultSeed, SEEDS } from '../support/default-seed.ts';
import { warnOfOtherRelease } from '../support/replay-release.ts';
import type { RunResult } from '../world/results/run-result.ts';
import { QueryErrors } from './calls/query-errors.ts';
import {
  type ClusterOutcome,
  type ClusterTrial,
  playClusterTrial,
  runClusterTrial,
  type TimeBudget,
} from './cluster/cluster-trial.ts';
import { RESTARTING } from './cluster/generate-faults.ts';
import type { ScenarioPlayOptions } from './cluster/scenario-play.ts';
import { type ClusterSearch, generateTrial, shrinkTrial, shrunkBy } from './cluster/search-clusters.ts';
import { generatorsOf, withoutDefinition } from './definition.ts';
import { describeClusterFailure, describeStandaloneFailure } from './describe-failure.ts';
import { type Fault, StateMachineAtFault } from './fault.ts';
import { fingerprintOf } from './fingerprint.ts';
import { examineNewInstances } from './instance/new-instances.ts';
import { QueryWaits, Subject, type Traits } from './instance/subject.ts';
import { doQueriesWaitForCommands } from './instance/waiting-queries.ts';
import {
  type AnyStateMachine,
  type DefinitionUnderFaultsOptions,
  faultFamilies,
  type UnderFaultsOptions,
  type UnderFaultsReport,
} from './options.ts';
import { blameOutsideState } from './outside-state.ts';
import { proposable } from './proposable-commands.ts';
import {
  type ClusterReplay,
  clusterReplay,
  parseReplay,
  type Replay,
  type ShrunkCommands,
  withChoices,
  withOrigin,
  withShrunkCommands,
} from './replay.ts';
import { repeatCommitted, shrinkCommitted } from './standalone/committed-calls.ts';
import {
  faultOf,
  firstTrial,
  repeatShrunk,
  type StandaloneFailure,
  searchStandalone,
} from './standalone/search-standalone.ts';
import { StandalonePhase } from './standalone/standalone-phase.ts';
import { CLUSTERS_UNTIL, FIRST_CLUSTER_UNTIL, SHRINK_UNTIL, TimeShares } from './time-shares.ts';
import { validateOptions } from './validate-options.ts';
import {
  ignoredExpectations,
  OTHER_VALUES,
  refusedHandlers,
  SEQUENCES,
  sequencesMin,
  warningsOf,
} from './warnings.ts';

const TIME_MS = 4_000;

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
  return withTrials(options, (trials) => trials.run(SEQUENCES));
}

/** Like `underFaults`, for `kontiki fuzz --machine`. The random sequences use all of their share of the time. */
export function fuzzMachine(options: UnderFaultsOptions<AnyStateMachine>): Promise<UnderFaultsReport> {
  return withTrials(options, (trials) => trials.run(Number.MAX_SAFE_INTEGER));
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
  return { ...options, replay: undefined, timeMs: 2 ** 30 };
}

async function withTrials<Result>(given: object, work: (trials: Trials) => Promise<Result>): Promise<Result> {
  const options = withoutDefinition(given);
  validateOptions(options);
  const subject = new Subject(options);
  return withSandbox([observeSources], async () => {
    try {
      return await work(new Trials(subject, options));
    } finally {
      await subject.releaseAll();
    }
  });
}

class Trials {
  readonly #options: UnderFaultsOptions<AnyStateMachine>;
  readonly #time: TimeShares;
  readonly #standalone: StandalonePhase;
  readonly #subject: Subject;
  readonly #search: ClusterSearch;
  readonly #seed: number;
  readonly #replay: Replay | null;
  readonly #inClusters = { clusters: 0, commands: 0, faults: 0 };

  constructor(subject: Subject, options: UnderFaultsOptions<AnyStateMachine>) {
    this.#time = new TimeShares(options.timeMs ?? TIME_MS);
    this.#options = options;
    this.#subject = subject;
    this.#replay = options.replay === undefined ? null : parseReplay(options.replay);
    const machine = examineNewInstances(subject);
    subject.queryErrors = new QueryErrors(subject);
    const { commands, queries, replicas = 3, faults = faultFamilies, scenario = null } = options;
    const noArguments = machine.query.length === 0 ? fc.constant(undefined) : null;
    this.#search = {
      subject: this.#subject,
      commands: proposable(commands as unknown as fc.Arbitrary<unknown>, subject.codec),
      queries: (queries ?? noArguments) as unknown as fc.Arbitrary<unknown> | null,
      replicas,
      families: faults,
      scenario,
      setsDatesBack: scenario !== null || options.faults !== undefined,
    };
    this.#standalone = new StandalonePhase(this.#search, this.#time, (replay) => this.#completed(replay));
    this.#seed = options.seed ?? defaultSeed();
  }

  async run(sequencesMax: number): Promise<UnderFaultsReport> {
    await this.#allowingWaits(() => this.#runPhases(sequencesMax));
    const report = { seed: this.#seed, ...this.#tried };
    const warnings = this.#replay === null ? this.#warnings() : this.#warningsOfReplay(this.#replay);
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
    const { slips } = this.#subject;
    if (slips.size > 0)
      emitWarning('underFaults passed, but a handler has a likely mistake.', {
        code: 'KONTIKI_HANDLER_MISTAKE',
        detail: [...slips].map(printable).join('\n'),
      });
    const all = [...warnOfOtherRelease('underFaults', this.#options.replay), ...warnings, ...uses, ...slips];
    return all.length === 0 ? report : { ...report, warnings: all };
  }

  async searchBeforePlay(seed: number): Promise<Traits> {
    const subject = this.#subject;
    await this.#allowingWaits(() =>
      this.#standalone.run(seed, subject.hasFiles ? sequencesMin(true) : SEQUENCES),
    );
    return subject.traits;
  }

  play(options: ScenarioPlayOptions, traits?: Traits): Promise<RunResult> {
    const subject = this.#subject;
    if (traits !== undefined) subject.adopt(traits);
    return this.#allowingWaits(async () => {
      if (traits === undefined) await this.searchBeforePlay(options.seed);
      const result = await playClusterTrial(subject, generateTrial(this.#search, options.seed), options);
      return {
        ...result,
        notes: [
          ...subject.uses.describe(),
          ...subject.slips,
          ...refusedHandlers(subject.coverage),
          ...this.#untestedHandlers(),
        ],
      };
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
    const { runs } = this.#options;
    return warningsOf(this.#tried, coverage, {
      clusters: runs !== 0,
      runs: runs ?? 0,
      faults: (scenario?.timeline ?? families).length > 0,
      resumes: isPersistent && scenario === null && families.some((family) => RESTARTING.includes(family)),
      isPersistent,
      hasFiles,
    }).concat(this.#untestedHandlers(), scenario === null ? [] : ignoredExpectations(scenario));
  }

  #warningsOfReplay(replay: Replay): string[] {
    const { fingerprint } = replay;
    return fingerprint === null || fingerprint === fingerprintOf(this.#search, replay) ? [] : [OTHER_VALUES];
  }

  /** Adds the fingerprint and the release to a failure's replay string. */
  #completed(replay: string): string {
    return withOrigin(replay, fingerprintOf(this.#search, parseReplay(replay)));
  }

  #untestedHandlers(): string[] {
    return [
      ...(generatorsOf(this.#options)?.warnings() ?? []),
      ...(this.#subject.queryErrors?.warnings() ?? []),
    ];
  }

  async #runPhases(sequencesMax: number): Promise<void> {
    const replay = this.#replay;
    if (replay?.kind === 'cluster') await this.#replayCluster(replay);
    else if (replay !== null) await this.#standalone.replay(replay);
    else {
      await this.#standalone.run(this.#seed, sequencesMax);
      await this.#searchClusters();
      await this.#standalone.resume(this.#seed);
    }
  }

  async #searchClusters(): Promise<void> {
    const { runs = Number.POSITIVE_INFINITY } = this.#options;
    let longestMs = 0;
    // Always run at least one cluster, however busy the machine is, because otherwise the test could pass
    // without injecting any fault.
    while (
      this.#inClusters.clusters < runs &&
      (this.#inClusters.clusters === 0 || this.#time.remainingMs(CLUSTERS_UNTIL) > 0)
    ) {
      const beganAt = realNow();
      await this.#runCluster((this.#seed + this.#inClusters.clusters) % SEEDS);
      longestMs = Math.max(longestMs, realNow() - beganAt);
      if (this.#time.remainingMs(CLUSTERS_UNTIL) < longestMs) break;
    }
  }

  /** If the shrunk cluster passes, the whole one runs too, because a partial fix may leave it failing. */
  async #replayCluster({ seed, endsAfterMs, choices, shrunk }: ClusterReplay): Promise<void> {
    if (choices !== null) {
      const trial = shrunkBy({ ...generateTrial(this.#search, seed), endsAfterMs }, choices);
      const outcome = await this.#outcomeOf(trial);
      if (outcome.fault !== null) {
        this.#inClusters.clusters += 1;
        if (shrunk === null) this.#throwForCluster(outcome, choices);
        const found = await repeatCommitted(this.#subject, outcome, shrunk.trimmed);
        if (found !== null) this.#throwForCommitted(found, outcome, choices);
        this.#inClusters.clusters -= 1;
      }
    }
    await this.#runCluster(seed, endsAfterMs, choices === null ? shrunk : null);
  }

  async #runCluster(
    seed: number,
    endsAfterMs: number | null = null,
    shrunk: ShrunkCommands | null = null,
  ): Promise<void> {
    const isReplay = this.#replay !== null;
    const isFirst = this.#inClusters.clusters === 0;
    const outcome = await this.#outcomeOf(
      { ...generateTrial(this.#search, seed), endsAfterMs },
      {
        mayContinue: () => isReplay || !isFirst || this.#time.remainingMs(FIRST_CLUSTER_UNTIL) > 0,
        hasTimeLeft: () => isFirst || this.#time.remainingMs(SHRINK_UNTIL) > 0,
      },
    );
    if (outcome.isAborted) return;
    this.#inClusters.clusters += 1;
    this.#inClusters.commands += outcome.commands.length;
    this.#inClusters.faults += outcome.injections.length;
    if (outcome.fault !== null) await this.#shrinkAndThrow(outcome, shrunk);
  }

  /**
   * Runs a cluster. A replay has skipped the searches that find the fields that may differ between replicas, such as a count of
   * snapshots. If its replicas differ, the first test case looks for such fields, and the cluster runs again without them.
   */
  async #outcomeOf(trial: ClusterTrial, time?: TimeBudget): Promise<ClusterOutcome> {
    const subject = this.#subject;
    const outcome = await runClusterTrial(subject, trial, time);
    if (this.#replay === null || subject.isDefined || outcome.fault?.kind !== 'replicas-differ')
      return outcome;
    const known = subject.traits.ignoredFields.length;
    await faultOf(subject, firstTrial(this.#search, trial.seed));
    return subject.traits.ignoredFields.length === known ? outcome : runClusterTrial(subject, trial, time);
  }

  /**
   * Shrinks a failure found in a simulated cluster, and throws it as `StateMachineAtFault`. If the same
   * commands also fail on a single state machine, that simpler reproduction is reported instead.
   *
   * @param shrunk - How an earlier test has shrunk those commands, if this is its replay.
   */
  async #shrinkAndThrow(first: ClusterOutcome, shrunk: ShrunkCommands | null): Promise<never> {
    const { commands, queries } = first;
    const snapshotPositions = [commands.length, Math.floor(commands.length / 2)];
    const examples = snapshotPositions.map((snapshotAfter) => ({ commands, snapshotAfter, queries }));
    const { seed } = first.trial;
    const timeMs = this.#time.remainingMs(SHRINK_UNTIL) / 2;
    const found =
      (shrunk && (await repeatShrunk(this.#search, { ...shrunk, seed, examples }))) ??
      (await searchStandalone(this.#search, { seed, runsMax: examples.length, timeMs, examples })).found;
    // Only the cluster can regenerate these commands, so the `replay` string must refer to it.
    if (found !== null)
      this.#throwForStandalone(found, withShrunkCommands(clusterReplay(first.trial), found));
    await this.#throwIfCommandsSuffice(first, []);
    const { smallest, choices } = await shrinkTrial(this.#subject, first, this.#mayShrink);
    if (smallest !== first) await this.#throwIfCommandsSuffice(smallest, choices);
    this.#throwForCluster(smallest, choices);
  }

  readonly #mayShrink = (): boolean => this.#time.remainingMs(SHRINK_UNTIL) > 0;

  async #throwIfCommandsSuffice(outcome: ClusterOutcome, choices: readonly number[]): Promise<void> {
    const found = await shrinkCommitted(this.#subject, outcome, this.#mayShrink);
    if (found !== null) this.#throwForCommitted(found, outcome, choices);
  }

  #throwForCommitted(found: StandaloneFailure, { trial }: ClusterOutcome, choices: readonly number[]): never {
    this.#throwForStandalone(found, withChoices(clusterReplay(trial), choices, found.trimmed));
  }

  #throwForStandalone(found: StandaloneFailure, replay: string): never {
    const fault = blameOutsideState(this.#subject, found.fault);
    throw new StateMachineAtFault(
      describeStandaloneFailure({ ...found, fault }, this.#tried, this.#completed(replay)),
      fault.kind,
    );
  }

  #throwForCluster(smallest: ClusterOutcome, choices: readonly number[]): never {
    const replay = this.#completed(withChoices(clusterReplay(smallest.trial), choices));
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
