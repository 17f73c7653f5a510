import type { MemberId } from '../../../src/raft/identity.ts';
import type { Configuration } from '../../../src/raft/membership/configuration.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import type { WorldObservation } from '../../worlds/checkers/checker.ts';
import { CheckerSet } from '../../worlds/checkers/checker-set.ts';
import { DurableBeforeSend } from '../../worlds/checkers/durability/durable-before-send.ts';
import { configurationDigest } from '../../worlds/checkers/entry-digest.ts';
import { LogTerms } from '../../worlds/checkers/log-terms.ts';
import { ReadIndex } from '../../worlds/checkers/premises/read-index.ts';
import { CommitQuorum } from '../../worlds/checkers/raft/commit-quorum.ts';
import { ConfigurationOverlap } from '../../worlds/checkers/raft/configuration-overlap.ts';
import { ElectionSafety } from '../../worlds/checkers/raft/election-safety.ts';
import { LeaderAppendOnly } from '../../worlds/checkers/raft/leader-append-only.ts';
import { LeaderCompleteness } from '../../worlds/checkers/raft/leader-completeness.ts';
import { LogMatching } from '../../worlds/checkers/raft/log-matching.ts';
import { Monotone } from '../../worlds/checkers/raft/monotone.ts';
import { StateMachineSafety } from '../../worlds/checkers/raft/state-machine-safety.ts';
import type { Machine } from './automaton.ts';

/** One event that the checkers see. */
export type Fact = WorldObservation;

/** A property that was violated. */
export interface Failure {
  readonly checker: string;
  readonly message: string;
}

/** Creates the simulator's checkers of Raft's safety properties that do not depend on time. */
export function safetyCheckers() {
  return [
    new DurableBeforeSend(),
    new Monotone(),
    new ElectionSafety(),
    new LeaderAppendOnly(),
    new LogMatching(),
    new CommitQuorum(),
    new ConfigurationOverlap(),
    new LeaderCompleteness(),
    new StateMachineSafety(),
    new ReadIndex(),
  ] as const;
}

/**
 * Judges an execution with the safety checkers. What they remember is part of the explored state: two executions
 * that leave the replicas in the same state are merged only if the checkers would also judge all their
 * continuations alike.
 */
export class Monitor implements Machine<readonly Fact[], Failure | null> {
  readonly #checkers = safetyCheckers();
  readonly #set = new CheckerSet(this.#checkers);
  /** Every server that has opened a disk, by incarnation. */
  readonly #members = new Map<string, MemberId>();

  step(facts: readonly Fact[]): Failure | null {
    for (const fact of facts) {
      const failure = this.#observe(fact);
      if (failure !== null) return failure;
    }
    return null;
  }

  form(): string {
    const [{ shadows }] = this.#checkers;
    const disks = [...this.#members.values()].flatMap((member) => shadows.ofMember(member));
    return formOf([
      this.#checkers.map(({ memory }) => memory),
      // The other fields of a shadow state concern damaged disks.
      new Set(
        disks.map((disk) => [
          [disk.identity, disk.issued, disk.persisted, disk.pending, disk.snapshot],
          [disk.persistedHardState, disk.persistedVotes],
        ]),
      ),
    ]);
  }

  #observe(fact: Fact): Failure | null {
    const observation = fact.kind === 'replica' ? fact.observation : null;
    if (observation?.kind === 'opened')
      this.#members.set(observation.identity.incarnation, observation.identity);
    const violation = this.#set.observe(fact);
    if (violation === null) return null;
    // The checkers say when an earlier event happened, but an explored execution has no common clock.
    return {
      checker: violation.checker,
      message: violation.message.replace(/ (?:since|at) 0 ms/, ' before'),
    };
  }
}

/**
 * Copies the fields of a core's state that the checkers read. Steps that agree on them share one verdict, so
 * reading any other field throws instead of making that verdict wrong.
 */
export function stepOf(state: RaftState): RaftState {
  const step = Object.create(otherFields);
  step.self = state.self;
  step.role = state.role;
  step.hardState = state.hardState;
  step.commitIndex = state.commitIndex;
  step.appliedIndex = state.appliedIndex;
  step.configurations = [...state.configurations];
  step.unissued = state.unissued && { ...state.unissued };
  return step;
}

const otherFields = new Proxy(
  {},
  {
    get(_, field) {
      if (field === 'toJSON' || typeof field === 'symbol') return undefined;
      throw new Error(`a checker reads the field ${field} of the core's state, so stepOf must copy it`);
    },
  },
);

/** Serializes a checker's memory. The order of maps and sets is ignored. */
function formOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  if (value instanceof Map || value instanceof Set)
    return `{${Array.from<unknown, string>(value, formOf).sort().join()}}`;
  if (value instanceof LogTerms)
    return formOf([value.floorIndex, value.floorTerm, value.lastIndex, value.runs]);
  if ('voters' in value) return configurationForm(value as Configuration);
  let form = '[';
  for (const item of Array.isArray(value) ? value : Object.values(value)) form += `${formOf(item)},`;
  return `${form}]`;
}

/** Configurations are immutable, and make up most of the checkers' memory. */
const configurationForms = new WeakMap<Configuration, string>();

function configurationForm(configuration: Configuration): string {
  const form = configurationForms.get(configuration) ?? String(configurationDigest(configuration));
  configurationForms.set(configuration, form);
  return form;
}
