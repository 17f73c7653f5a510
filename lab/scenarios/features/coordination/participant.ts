import { Closed, Overloaded } from '../../../../src/common/errors.ts';
import { type CoordinationCluster, Coordinator } from '../../../../src/coordination/index.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { Random } from '../../../../src/platform/random.ts';
import type { CoordinationSpec } from '../../../model/scenario/feature-specs.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { Bursts } from '../../../worlds/workload/bursts.ts';
import { describeUnexcused, isExcused } from '../../../worlds/workload/excused-errors.ts';
import { PausableThread } from './pausable-thread.ts';
import type { Recorder } from './records.ts';
import { makeAnswersUnreliable } from './unreliable-answers.ts';

export interface ParticipantOptions {
  /** A name that no other participant of the run has. */
  readonly name: string;
  readonly scenario: Scenario;
  readonly spec: CoordinationSpec;
  readonly cluster: CoordinationCluster;
  readonly clock: Clock;
  /** Whether the participant's clock drifts. A member's clock has the faults of its machine instead. */
  readonly drifts: boolean;
  readonly trueNowMs: () => number;
  readonly random: Random;
  readonly record: Recorder;
  readonly bursts?: ParticipantBursts | undefined;
}

/** The bursts of each activity, which all participants share. */
export type ParticipantBursts = Readonly<Record<'store' | 'locks', Bursts>>;

/** The reason with which a participant withdraws a request. */
export const WITHDRAWN: Error = new Error('the participant withdrew its request');

const OWN_ERRORS = ['KONTIKI_COMPACTED', 'KONTIKI_COORDINATION_REFUSED', 'KONTIKI_LEASE_LOST'];

/** One `Coordinator` in a thread of its own, with what its activities have in common. */
export class Participant {
  readonly name: string;
  readonly spec: CoordinationSpec;
  readonly record: Recorder;
  readonly bursts: ParticipantBursts | undefined;
  readonly thread: PausableThread;
  readonly coordinator: Coordinator<string>;
  /** Set when the activities must finish what they have begun, and return. */
  isLeaving = false;
  /** Whether the node or client was closed. */
  isClosed = false;
  /** The highest revision that the participant knows of. */
  revision = 0;
  readonly #scenario: Scenario;
  readonly #random: Random;
  #lastId = 0;

  constructor({
    name,
    scenario,
    spec,
    cluster,
    clock,
    drifts,
    trueNowMs,
    random,
    record,
    bursts,
  }: ParticipantOptions) {
    this.name = name;
    this.spec = spec;
    this.record = record;
    this.bursts = bursts;
    this.#scenario = scenario;
    this.#random = random;
    const clockDriftMaxRatio = spec.driftPerMille / 1000;
    this.thread = new PausableThread(clock, 1 + (drifts ? this.pick([-1, -1, 1]) * clockDriftMaxRatio : 0));
    const connected = this.thread.connect(cluster, trueNowMs);
    const { propose } = connected;
    connected.propose = (command, options) => {
      const answer = propose(command, options);
      if (command[0] === 'renew') {
        answer.then(
          () => record({ kind: 'renewal', by: name, refusal: null }),
          (error) =>
            error instanceof Overloaded && record({ kind: 'renewal', by: name, refusal: error.reason }),
        );
      }
      return answer;
    };
    makeAnswersUnreliable(connected, spec, this.thread, random);
    this.coordinator = new Coordinator(connected, {
      ttlMs: spec.ttlMs,
      clockDriftMaxRatio,
      watchersMax: spec.watchersMax,
      platform: { clock: this.thread.clock },
    });
  }

  /** Returns a name that is unique in the run. */
  newId(): string {
    this.#lastId += 1;
    return `${this.name}/${this.#lastId}`;
  }

  integer(from: number, to: number): number {
    return this.#random.integer(Math.floor(from), Math.ceil(to));
  }

  chance(perMille: number): boolean {
    return this.integer(0, 1000) < perMille;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.integer(0, items.length)] as Item;
  }

  /** With the given chance, pauses the participant after `delayMs`, usually for longer than its leases last. */
  maybePause(perMille: number, delayMs: number): void {
    const { thread, spec } = this;
    if (!this.chance(perMille) || this.isLeaving) return;
    const forMs = this.integer(spec.ttlMs / 2, 2 * spec.ttlMs);
    thread.clock.setTimer(delayMs, () => void thread.pause(forMs, this.chance(500)));
  }

  /** Runs calls that faults can make fail. Returns undefined if they did, and records an error that no fault explains. */
  async attempt<Result>(calls: () => Promise<Result>): Promise<Result | undefined> {
    try {
      return await calls();
    } catch (error) {
      if (error instanceof Closed) this.isClosed = this.isLeaving = true;
      if (!isExcused(this.#scenario, error, OWN_ERRORS) && error !== WITHDRAWN)
        this.complain(`a call threw ${describeUnexcused(error)}`);
      return undefined;
    }
  }

  /** Repeats an activity at random intervals until the participant leaves. */
  async repeat(intervalMaxMs: number, activity: () => Promise<unknown>): Promise<void> {
    for (;;) {
      await this.thread.sleep(this.integer(10, intervalMaxMs));
      if (this.isLeaving) return;
      await this.attempt(activity);
    }
  }

  complain(message: string): void {
    this.record({ kind: 'misbehaved', by: this.name, message });
  }
}
