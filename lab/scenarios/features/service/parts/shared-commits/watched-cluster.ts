import { OutcomeUnknown, Overloaded } from '../../../../../../src/common/errors.ts';
import type { ReadOptions } from '../../../../../../src/common/requests/read-options.ts';
import type { Clock } from '../../../../../../src/platform/clock.ts';
import { sleep } from '../../../../../../src/platform/timer.ts';
import type { ClusterLink, SqlCluster } from '../../../../../../src/sqlite/database/client/cluster-link.ts';
import type { DirectAccess } from '../../../../../../src/sqlite/database/client/direct-line.ts';
import { SEND_DELAY_MS } from '../../../../../../src/sqlite/database/client/lock-hold.ts';
import { HOLD_MS } from '../../../../../../src/sqlite/database/client/shared-commits.ts';
import type {
  SqlCommand,
  SqlQuery,
  Ticket,
  Turn,
} from '../../../../../../src/sqlite/database/protocol/protocol.ts';
import { refusal } from '../../../../../../src/sqlite/database/protocol/refusals.ts';
import type { Step } from '../../../../../../src/sqlite/database/protocol/steps.ts';
import type { SimulatedRandom } from '../../../../../worlds/world/simulated/engine/random.ts';
import { pick } from '../../../../generators/families.ts';
import { FAILING, OPENING } from './chain.ts';

type Commit = Extract<SqlCommand, { 0: 'commit' | 'commit-turn' }>;

interface Hold {
  readonly beganAt: number;
  /** The number of the latest transaction that began with a direct step. */
  directTurn?: number;
  /** For each commit that was sent, by its number, whether it can succeed. */
  readonly commits: Map<number, boolean>;
  /** Later commits wait for a failing one, because a trial of them all would replace it with a substitute. */
  failing?: Promise<unknown>;
}

const MISHAPS = ['dropped', 'lost', 'lost', 'unanswered', 'late', 'refused', 'failing', 'failing'] as const;

/**
 * Stands between a `SqlClient` and its replica, and checks the premises of shared commits. It also spoils single commits,
 * because the faults of a scenario rarely hit one and spare its successors.
 */
export class WatchedCluster implements SqlCluster {
  readonly #link: ClusterLink;
  readonly #clock: Clock;
  readonly #random: SimulatedRandom;
  readonly #report: (problem: string) => void;
  readonly #onUnlocked: (ticket: Ticket) => void;
  readonly #holds = new Map<Ticket, Hold>();
  #lastPredecessor = '';

  constructor(
    link: ClusterLink,
    random: SimulatedRandom,
    report: (problem: string) => void,
    onUnlocked: (ticket: Ticket) => void,
  ) {
    this.#link = link;
    this.#clock = link.clock;
    this.#random = random;
    this.#report = report;
    this.#onUnlocked = onUnlocked;
  }

  async propose(command: SqlCommand): Promise<unknown> {
    if (command[0] === 'commit' || command[0] === 'commit-turn') return this.#commit(command);
    const result = await this.#link.propose(command);
    if (command[0] === 'unlock') this.#clock.endOfTurn(() => this.#onUnlocked(command[1]));
    return result;
  }

  read(query: SqlQuery, options: ReadOptions = {}): Promise<unknown> {
    if (query[0] === 'read' && query[1] !== null) this.#onBegun(query[1], null);
    const isTurn = query[0] === 'step-turn' || query[0] === 'step-direct';
    if (isTurn && query[2]?.[0] === OPENING && query[4] === null) this.#onFirstStep(query[1], query[5]);
    return this.#link.read(query, options);
  }

  /** Returns an access to the writer that also shows this cluster the transactions that begin with a direct step. */
  watch(access: DirectAccess): DirectAccess {
    return {
      ...access,
      dial: (address, events) => {
        const connection = access.dial(address, events);
        return {
          close: () => connection.close(),
          send: (message) => {
            // A direct read takes this path too, and has none of these fields.
            const [{ ticket, turn, statement }] = message as [Step];
            if (statement?.[0] === OPENING) this.#onBegun(ticket, turn[1]).directTurn = turn[0];
            connection.send(message);
          },
        };
      },
    };
  }

  #onBegun(ticket: Ticket, predecessor: number | null): Hold {
    const now = this.#clock.now();
    const hold = this.#holds.getOrInsertComputed(ticket, () => ({ beganAt: now, commits: new Map() }));
    if (now - hold.beganAt > HOLD_MS + 1)
      this.#report(`a client began another transaction after it had held the lock for ${HOLD_MS} ms`);
    if (predecessor !== null) this.#lastPredecessor = `${ticket} ${predecessor}`;
    return hold;
  }

  #onFirstStep(ticket: Ticket, [number, predecessor]: Turn): void {
    // A direct step that the writer has declined comes again through the replica, possibly long after its transaction began.
    const known = this.#holds.get(ticket);
    const hold = known?.directTurn === number ? known : this.#onBegun(ticket, predecessor);
    if (predecessor === null) return;
    this.#clock.setTimer(2 * SEND_DELAY_MS + 1, () => {
      // A further commit restarts the wait.
      if (this.#lastPredecessor === `${ticket} ${predecessor}` && !hold.commits.has(predecessor))
        this.#report('a commit waited for the caller of its successor');
    });
  }

  async #commit(command: Commit): Promise<unknown> {
    const [, ticket] = command;
    const [number, predecessor] = command[0] === 'commit' ? [0, null] : command[3];
    const hold = this.#holds.get(ticket) as Hold;
    const { commits } = hold;
    const mishap = this.#random.chance(250) ? pick(this.#random, MISHAPS) : null;
    const hasCommittedPredecessor = predecessor === null || commits.get(predecessor) === true;
    commits.set(
      number,
      hasCommittedPredecessor && (mishap === null || mishap === 'unanswered' || mishap === 'late'),
    );
    if (mishap === 'dropped') throw new Overloaded('pending-requests', 'the lab has dropped a commit');
    if (mishap === 'lost') throw new OutcomeUnknown('the lab has lost a commit');
    if (mishap === 'late') await sleep(this.#clock, this.#random.integer(1, 30));
    if (hold.failing !== undefined) await hold.failing;
    const outcome = this.#link.propose(spoiled(command, mishap));
    if (mishap === 'failing') hold.failing = outcome.catch(() => {});
    const result = await outcome;
    if (result !== null && !hasCommittedPredecessor)
      this.#report('a commit ran although its predecessor had not succeeded');
    if (mishap === 'unanswered') throw new OutcomeUnknown('the lab has lost the answer to a commit');
    return result;
  }
}

function spoiled(command: Commit, mishap: (typeof MISHAPS)[number] | null): SqlCommand {
  if (mishap === 'refused') return ['refuse', command[1], refusal('BUSY', 'the lab has refused a commit')];
  return mishap === 'failing' ? (command.with(2, [[[FAILING, []], false]]) as unknown as Commit) : command;
}
