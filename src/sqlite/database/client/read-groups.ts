import { ReadFailed } from '../../../common/errors.ts';
import type { ReadConsistency } from '../../../common/requests/read-options.ts';
import type { Answer, EachAnswer, WireStatement } from '../protocol/protocol.ts';
import { sizeOfValues } from '../protocol/statements.ts';
import type { ClusterLink } from './cluster-link.ts';
import type { DirectReads } from './direct-reads.ts';

interface Group {
  readonly statements: WireStatement[];
  readonly answers: Promise<readonly Answer[]>;
}

const STATEMENTS_MAX = 64;
const STATEMENT_BYTES_MAX = 8 * 1024;
const QUICK_TEXTS_MAX = 1000;

/**
 * Sends the queries that concurrent callers make in one event-loop turn as one read, because the way to a query process
 * costs ten times as much as a lookup by key. A query joins a group only if its text was quick the last time. If the
 * replica leaves it unanswered, because another one was slow after all, it is sent again alone.
 *
 * **Why a grouped query is linearizable.** A group takes no further query once it is sent. So the replica requests the
 * read index after every call of the group has begun, and that index covers every write that was acknowledged before
 * any of them (dissertation 6.4). Calls with different consistency never share a group.
 */
export class ReadGroups {
  readonly #link: ClusterLink;
  readonly #direct: DirectReads | null;
  readonly #open = new Map<ReadConsistency | undefined, Group>();
  readonly #quickTexts = new Set<string>();
  #inFlight = 0;
  /** The callers of a group tend to come back together, and the first of them must not leave without the others. */
  #wasLastShared = false;

  constructor(link: ClusterLink, direct: DirectReads | null) {
    this.#direct = direct;
    this.#link = link;
  }

  async read(statement: WireStatement, consistency: ReadConsistency | undefined): Promise<Answer> {
    if (this.#quickTexts.has(statement[0]) && sizeOfValues(statement) <= STATEMENT_BYTES_MAX) {
      // A lone caller waits for nothing.
      if (this.#inFlight === 0 && !this.#wasLastShared)
        return (await this.#send([statement], consistency, true))[0] as Answer;
      const group = this.#groupFor(consistency);
      const position = group.statements.push(statement) - 1;
      const answer = (await group.answers)[position];
      if (answer !== undefined) return answer;
    }
    return (await this.#send([statement], consistency, false))[0] as Answer;
  }

  #groupFor(consistency: ReadConsistency | undefined): Group {
    const open = this.#open.get(consistency);
    if (open !== undefined && open.statements.length < STATEMENTS_MAX) return open;
    const statements: WireStatement[] = [];
    const answers = new Promise<void>((resolve) => this.#link.clock.endOfTurn(resolve)).then(() => {
      if (this.#open.get(consistency) === group) this.#open.delete(consistency);
      return this.#send(statements, consistency, true).catch(unlessOneIsToBlame);
    });
    const group: Group = { statements, answers };
    this.#open.set(consistency, group);
    return group;
  }

  async #send(
    statements: readonly WireStatement[],
    consistency: ReadConsistency | undefined,
    areQuick: boolean,
  ): Promise<readonly Answer[]> {
    this.#inFlight += 1;
    try {
      const direct = areQuick && consistency === 'local' ? this.#direct?.read(statements) : null;
      const reply = (direct && (await direct)) ?? (await this.#askReplica(statements, consistency));
      this.#learn(statements, reply);
      return reply.answers;
    } finally {
      this.#inFlight -= 1;
      this.#wasLastShared = statements.length > 1;
    }
  }

  async #askReplica(
    statements: readonly WireStatement[],
    consistency: ReadConsistency | undefined,
  ): Promise<EachAnswer> {
    const sentAt = this.#link.clock.now();
    const reply = await this.#link.read<EachAnswer>(['read', null, statements, 'each'], {
      consistency,
    });
    this.#direct?.onServed(sentAt);
    return reply;
  }

  /** A text counts as quick if any of its runs in the reply was, because a busy machine delays a run now and then. */
  #learn(statements: readonly WireStatement[], { answers, slow }: EachAnswer): void {
    const isQuick = (position: number): boolean => position < answers.length && !slow.includes(position);
    const quickTexts = this.#quickTexts;
    if (quickTexts.size >= QUICK_TEXTS_MAX) quickTexts.clear();
    for (const [position, [sql]] of statements.entries()) if (!isQuick(position)) quickTexts.delete(sql);
    for (const [position, [sql]] of statements.entries())
      if (isQuick(position) && sql.length <= STATEMENT_BYTES_MAX) quickTexts.add(sql);
  }
}

/** A cluster that cannot be read fails the whole group. After any other error, each caller finds out alone. */
function unlessOneIsToBlame(error: unknown): readonly Answer[] {
  if (error instanceof ReadFailed && error.reason !== 'too-large' && error.reason !== 'query-failed')
    throw error;
  return [];
}
