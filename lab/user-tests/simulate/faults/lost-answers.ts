import { CommandRefused, OutcomeUnknown } from '../../../../src/common/errors.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { captureStack } from '../../sandbox/call-site.ts';
import { print } from '../../search/print.ts';
import type { Call } from '../../under-faults/cluster/calls.ts';
import type { WitnessedCluster } from '../../under-faults/cluster/witnessed-cluster.ts';
import type { Failure } from '../failure.ts';
import type { ScriptThread } from '../script-thread.ts';
import type { DrawnFaults } from './drawn-faults.ts';

const LOST_PER_MILLE = 250;
/** Without this limit, a correct caller with a bounded number of attempts would sooner or later fail its test. */
const LOSSES_IN_A_ROW_MAX = 2;

/** One call of `loseAnswer`. */
interface Order {
  readonly caller: string;
  /** Calls that were already pending keep their answers. */
  readonly fromOperation: number;
  readonly site: object;
}

/** The recent random losses of one command. */
interface Losses {
  readonly count: number;
  /** The clients and nodes that have lost its answer, and have not got one since. */
  readonly unanswered: Set<string>;
}

/**
 * Withholds the answers of a script's committed commands. It acts above the client, whose session would hide a
 * loss in the network by retrying. The application's own retries are then tested.
 */
export class LostAnswers {
  count = 0;
  readonly #cluster: WitnessedCluster;
  readonly #thread: ScriptThread;
  /** Null unless answers are also lost at random. */
  readonly #random: SimulatedRandom | null;
  readonly #orders = new Set<Order>();
  /** The key is the text of the command. */
  readonly #losses = new Map<string, Losses>();
  readonly #drawn: DrawnFaults;
  #draws = 0;

  constructor(cluster: WitnessedCluster, thread: ScriptThread, drawn: DrawnFaults, isRandom: boolean) {
    this.#drawn = drawn;
    this.#thread = thread;
    this.#cluster = cluster;
    this.#random = isRandom ? cluster.simulation.random.stream('lost answers') : null;
  }

  /** A failure for each call of `loseAnswer` that has lost nothing. */
  get unused(): Failure[] {
    return [...this.#orders].map(({ caller, site }) => ({
      message: `loseAnswer() on ${caller} lost nothing, because no later command was answered there. Call it before the command`,
      site,
    }));
  }

  loseNext(caller: string): void {
    this.#orders.add({ caller, fromOperation: this.#cluster.clients.calls.length, site: captureStack() });
  }

  /** Returns the outcome that the script gets for a call. A refusal is the answer of a committed command too. */
  pass(call: Call, outcome: Promise<unknown>): Promise<unknown> {
    if (call.kind === 'query' || (this.#random === null && this.#orders.size === 0)) return outcome;
    return outcome.then(
      (result) => {
        this.#throwIfLost(call);
        return result;
      },
      (error) => {
        if (error instanceof CommandRefused) this.#throwIfLost(call);
        throw error;
      },
    );
  }

  #throwIfLost(call: Call): void {
    if (!this.#takeOrder(call) && !this.#draw(call)) return;
    this.count += 1;
    call.isAnswerLost = true;
    throw new OutcomeUnknown('the command was committed, but the simulation lost its answer', {
      reason: 'timed-out',
    });
  }

  #takeOrder({ caller, operation }: Call): boolean {
    const order = [...this.#orders].find((one) => one.caller === caller && one.fromOperation <= operation);
    return order !== undefined && this.#orders.delete(order);
  }

  /**
   * Several callers can send an identical command, even through one client, and a call does not show which loss it
   * retries. So the losses of a command count together, until no caller can be about to retry it.
   */
  #draw({ value, caller }: Call): boolean {
    if (this.#random === null) return false;
    const text = print(value);
    const losses = this.#losses.get(text) ?? { count: 0, unanswered: new Set() };
    const number = this.#draws++;
    const isDrawn = this.#random.chance(LOST_PER_MILLE) && losses.count < LOSSES_IN_A_ROW_MAX;
    if (isDrawn && this.#drawn.begin('lost-answer', number)) {
      this.#losses.set(text, { count: losses.count + 1, unanswered: losses.unanswered.add(caller) });
      return true;
    }
    losses.unanswered.delete(caller);
    // If this call is the script's only wait, no other caller is sleeping before its retry.
    if (losses.unanswered.size === 0 && this.#thread.waits.length === 1) this.#losses.delete(text);
    return false;
  }
}
