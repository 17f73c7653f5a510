import { isDeepStrictEqual } from 'node:util';
import type { DirectConnection } from '../../../../../../src/platform/processes.ts';
import type { Ticket } from '../../../../../../src/sqlite/database/protocol/protocol.ts';
import { isQuery } from '../../../../../../src/sqlite/database/protocol/statements.ts';
import type {
  DirectStepReply,
  Step,
  StepAnswer,
} from '../../../../../../src/sqlite/database/protocol/steps.ts';
import type { Permit } from '../../../../../../src/sqlite/database/writer/direct-admission.ts';
import type { Reply, Request } from '../../../../../../src/sqlite/database/writer/messages.ts';
import type { SimulatedRandom } from '../../../../../worlds/world/simulated/engine/random.ts';
import type { ChildTap, SimulatedChild } from '../../../../../worlds/world/simulated/service/sql-child.ts';
import type { SimulatedThread } from '../../../../../worlds/world/simulated/service/thread.ts';
import { pick } from '../../../../generators/families.ts';
import { MARKS } from './probes.ts';

export interface DirectStepContext {
  /** The replica's thread. */
  readonly worker: SimulatedThread;
  readonly random: SimulatedRandom;
  /** Called for each step that has run. Returns whether a mishap befalls it. */
  drawsMishap(): boolean;
  mayStopWriter(): boolean;
  report(problem: string): void;
}

/** The time for which steps may bypass a replica that refuses reads (decision 30), and a margin for rounding. */
const BYPASS_MS = 51;
/** A client asks the replica about a step that takes this long. */
const SLOW_MS = 100;
const MISHAPS = ['slow', 'endless', 'killed'] as const;

const keyOf = ({ ticket, turn, position, statement }: Step): string =>
  `${ticket} ${turn[0]} ${position} ${statement?.[0]}`;

/**
 * Follows one writer, and checks the premises of `DirectAdmission`, `DirectPermits` and `DirectSteps`. It also makes direct steps
 * slow, endless, fatal or late, because the faults of a scenario rarely hit one.
 */
export class WatchedWriter implements ChildTap {
  readonly #child: SimulatedChild;
  readonly #previous: WatchedWriter | undefined;
  readonly #context: DirectStepContext;
  readonly #unanswered = new Map<number, Request>();
  /** The writes and checks that have run directly. */
  readonly #done = new Set<string>();
  #lastSent: Request | undefined;
  #lastRead: Request | undefined;
  #lastReplyAtMs = 0;
  /** The limits and the disk budget of the ordinary step that the writer has read last. */
  #acceptedLimits: unknown;
  #latest: Step | undefined;
  /** The direct step that was the last thing that the writer did. */
  #lastDirect: Step | undefined;
  #earlier: Step | undefined;
  #lateLine: DirectConnection | undefined;

  constructor(child: SimulatedChild, previous: WatchedWriter | undefined, context: DirectStepContext) {
    this.#child = child;
    this.#previous = previous;
    this.#context = context;
  }

  /** The direct step that has ended this writer by exceeding a limit. */
  get stopped(): Step | undefined {
    return this.#child.hasExceeded ? this.#lastDirect : undefined;
  }

  toChild(requests: readonly Request[]): void {
    for (const request of requests) {
      this.#lastSent = request;
      this.#unanswered.set(request[0], request);
      if (request[1] === 'step') this.#onOrdinary(request[2][0] as Step);
    }
  }

  read(requests: readonly Request[]): void {
    this.#lastRead = requests.at(-1);
    for (const [, method, parameters] of requests)
      if (method === 'step') this.#acceptedLimits = parameters[2];
  }

  toParent([kind, id, answer]: Reply): void {
    const [, method, [step] = []] = this.#unanswered.get(id) ?? [];
    this.#unanswered.delete(id);
    this.#lastDirect = undefined;
    if (method !== 'step' || kind !== 'result') return;
    this.#onAnswered(step as Step, answer as StepAnswer);
    // Other calls can then arrive before the writer has begun the step's permit.
    const { random } = this.#context;
    if (Object(step).wantsPermit && random.chance(150)) this.#child.spend(random.integer(1, 40));
  }

  /** A permit begins when the reply to its step has left, so the time spent on that step does not count. */
  left(): void {
    this.#lastReplyAtMs = this.#context.worker.clock.now();
  }

  direct([step]: readonly [Step], reply: DirectStepReply, sentAtMs: number): void {
    const { report } = this.#context;
    if (reply[0] === 'declined') return;
    if (!this.#permits(this.#lastRead, step.ticket))
      report('a direct step ran without a permit for its ticket');
    if (sentAtMs > this.#lastReplyAtMs + BYPASS_MS)
      report('a direct step ran long after the replica had accepted one');
    if (!isDeepStrictEqual(this.#child.latestLimits, this.#acceptedLimits))
      report('a direct step ran under other limits than the step that the replica had accepted');
    if (step.writes?.length) report('a direct step carried earlier writes, which bypassed the codec');
    this.#lastDirect = step;
    if (reply[0] === 'refused' || !this.#onAnswered(step, reply[1])) return;
    if (step.statement === null || !isQuery(step.statement[0])) this.#done.add(keyOf(step));
    if (!this.#followMark(step)) this.#disturb();
  }

  /** Called when the replica has applied a command that gives up this ticket. */
  onUnlocked(ticket: Ticket): void {
    if (this.#child.isAlive && this.#permits(this.#lastSent, ticket))
      this.#context.report('a ticket has lost the lock, but kept its permit for direct steps');
  }

  #permits(call: Request | undefined, ticket: Ticket): boolean {
    const [id = 0, method, [permit] = []] = call ?? [];
    return method === 'serveDirect' && this.#unanswered.has(id) && (permit as Permit).ticket === ticket;
  }

  #onOrdinary(step: Step): void {
    const { report } = this.#context;
    if (step.writes === null && this.#done.has(keyOf(step)))
      report('a direct step that had run was sent again');
    const stopped = this.#previous?.stopped;
    if (stopped !== undefined && step.writes !== null && keyOf(stopped) === keyOf(step))
      report('a direct step that had exceeded its limit was sent again');
  }

  /** Returns whether the step has run. */
  #onAnswered(step: Step, answer: StepAnswer): boolean {
    if (answer === null || answer === 'unknown') return false;
    if (step.ticket === this.#latest?.ticket && step.turn[0] < this.#latest.turn[0])
      this.#context.report('a step ran after one of a later transaction');
    if (step.ticket !== this.#latest?.ticket || step.turn[0] !== this.#latest.turn[0])
      this.#earlier = this.#latest;
    this.#latest = step;
    return true;
  }

  /** Returns whether the step is a marked one of `Probes`. */
  #followMark(step: Step): boolean {
    const mark = Object.values(MARKS).find((one) => step.statement?.[0].endsWith(one));
    if (mark === MARKS.slow) this.#child.spend(SLOW_MS);
    if (mark === MARKS.endless && this.#context.mayStopWriter()) this.#child.spend(Number.POSITIVE_INFINITY);
    if (mark === MARKS.late) {
      if (this.#earlier !== undefined) this.#sendLate(this.#earlier);
      // The writer then starts this transaction again, so that its client has to send all its writes.
      this.#sendLate(step);
    }
    return mark !== undefined;
  }

  /** Imitates a first step of this step's transaction that was on its way for a long time. */
  #sendLate(step: Step): void {
    this.#lateLine ??= this.#child.connect(this.#context.worker, { onMessage() {}, onClosed() {} });
    this.#lateLine.send([{ ...step, statement: ['SELECT 1', []], position: 0, writes: null } satisfies Step]);
  }

  #disturb(): void {
    const { random, drawsMishap } = this.#context;
    if (this.#earlier !== undefined && random.chance(50)) this.#sendLate(this.#earlier);
    if (!drawsMishap()) return;
    const mishap = pick(random, MISHAPS);
    if (mishap === 'killed') this.#child.kill();
    else this.#child.spend(mishap === 'slow' ? random.integer(20, 300) : Number.POSITIVE_INFINITY);
  }
}
