import type { Observation } from '../../../../../src/node/base/observation.ts';
import type { Index } from '../../../../../src/raft/log/entry.ts';
import { statementsIn, type Work } from '../../../../../src/sqlite/database/commands/commands.ts';
import { isRefusal } from '../../../../../src/sqlite/database/writer/substitutes.ts';
import type { Checker } from '../../../../worlds/checkers/checker.ts';
import type { SimulatedServiceOptions } from '../../../../worlds/world/simulated/service/service-process.ts';
import type { Running, ServiceDriver, ServicePart } from './contract.ts';
import { followWriters, workDoneBy } from './writer-calls.ts';

/** Checks the premises of the arguments in `CommandTrials`. */
export const trialPremisesPart: ServicePart = {
  name: 'trial premises',
  situations: {
    'src/sqlite/replica/command-trials.js': {
      'one trial covers the batches of several members': [
        'const stamp = newStamp(settings);',
        'turns.length > 1',
      ],
      'a substitute takes the place of a write': 'this.#substitutes.set(proposal,',
    },
  },
  simulate: ({ hasSql }) => (hasSql ? new TrialPremises() : undefined),
};

/** These statements of the workloads fire a trigger or have a query, so they are never small. */
const NEVER_SMALL = /^INSERT INTO (transfers|tally .*SELECT)/;

interface Trial {
  /** The leader's applied index when the trial began. */
  readonly base: Index;
  /** The indexes of the commands that have passed. */
  readonly passed: Set<Index>;
}

class TrialPremises implements ServiceDriver {
  readonly #checker = {
    name: 'trial-predicts',
    property:
      'A committed write that is not small has passed a trial, with the same time and after the same writes. A substitute stays in the session of its call.',
    hasExamined: false,
    finish: () => this.#findViolation(),
  };
  readonly checkers: readonly Checker[] = [this.#checker];
  /** The trial of each statement, by its key and its seed, which stands for one stamp and index. */
  readonly #trials = new Map<string, Trial>();
  readonly #triedStatements = new Set<string>();
  readonly #run = new Map<Index, Work>();
  /** A writer can run ahead into a command that its session then skips, or that the write lock holds back. */
  readonly #executed = new Set<Index>();
  #sessionless: Index | undefined;
  #isOver = false;

  options(options: SimulatedServiceOptions, threads: Running['threads']): SimulatedServiceOptions {
    if (this.#isOver) return options;
    followWriters(threads.worker, () => {
      let trial: Trial | null = null;
      const trialOf = new WeakMap<object, Trial>();
      return {
        onCall(call) {
          if (call[1] === 'endTrial') trial = null;
          if (call[1] !== 'try') return;
          trial ??= { base: threads.host?.nodes.get('sql')?.status().appliedIndex ?? 0, passed: new Set() };
          trialOf.set(call, trial);
        },
        onResult: (call, result) => {
          for (const work of workDoneBy(call, result)) {
            if (call[1] === 'run') this.#run.set(work.meta.index, work);
            else if (result === null) this.#onPassed(work, trialOf.get(call) as Trial);
          }
        },
      };
    });
    return options;
  }

  observe(_member: unknown, group: string, observation: Observation): void {
    if (group !== 'sql') return;
    if (observation.kind !== 'applied') return;
    const { entry, result } = observation;
    // Every client of SQL uses a session, so only a leader can have made a command without one.
    if (entry.kind === 'command') this.#sessionless ??= entry.index;
    const { kind, answer } = Object(result);
    if (kind === 'executed' && answer.value !== null) this.#executed.add(entry.index);
  }

  /** A restored service uses the same indexes again. */
  async check(): Promise<void> {
    this.#isOver = true;
  }

  #findViolation(): string | null {
    if (this.#sessionless !== undefined)
      return `the substitute in entry ${this.#sessionless} has left the session of its call`;
    const committed = [...this.#run.values()].filter(
      (work) => this.#executed.has(work.meta.index) && !isRefusal(work),
    );
    const indexes = committed.map(({ meta }) => meta.index).sort((a, b) => a - b);
    for (const work of committed.filter((one) => keysOf(one).length > 0)) {
      const { index, stamp } = work.meta;
      if (!keysOf(work).every((key) => this.#triedStatements.has(key)))
        return `entry ${index} was committed without a trial`;
      // A command that draws no random values may get another index than it had in its trial.
      const trial = this.#trials.get(`${keysOf(work)[0]} ${stamp?.seed}`);
      if (trial === undefined) continue;
      const [tried, found] = [[...trial.passed], indexes].map((all) =>
        all.filter((one) => one > trial.base && one < index).join(', '),
      );
      if (tried !== found)
        return `entry ${index} was tried after the writes [${tried}], but ran after [${found}]`;
    }
    return null;
  }

  #onPassed(work: Work, trial: Trial): void {
    this.#checker.hasExamined = true;
    trial.passed.add(work.meta.index);
    this.#trials.set(`${keysOf(work)[0]} ${work.meta.stamp?.seed}`, trial);
    for (const key of keysOf(work)) this.#triedStatements.add(key);
  }
}

/** Identifies each statement that needs a trial, together with its term and time. */
function keysOf({ sql, meta }: Work): string[] {
  return statementsIn(sql)
    .filter(([text]) => NEVER_SMALL.test(text))
    .map(([text, values]) => `${meta.term} ${meta.stamp?.time} ${text} ${Object.values(values ?? [])}`);
}
