import { CommandRefused, ProposalDropped, ReadFailed, SessionExpired } from '../../../common/errors.ts';
import { knownToBeLong, type ReadOptions } from '../../../common/requests/read-options.ts';
import type { ProposeOptions } from '../../../common/requests/request.ts';
import { weightLimits } from '../../../common/requests/weight-limit.ts';
import type { ClientSession } from '../../../node/sessions/client-session.ts';
import type { Clock } from '../../../platform/clock.ts';
import { Timer } from '../../../platform/timer.ts';
import {
  type Answer,
  LEASE_MS,
  type SqlCommand,
  type SqlQuery,
  type Ticket,
  type WireResult,
  withTimeout,
} from '../protocol/protocol.ts';
import { failureOf } from '../protocol/run-statements.ts';
import { SqlError } from '../protocol/statements.ts';
import { TicketLimit } from './ticket-limit.ts';

/** A `RaftNode` that runs `sqlDatabase`, or a client of such nodes. */
export interface SqlCluster {
  propose(command: SqlCommand, options?: ProposeOptions): Promise<unknown>;
  read(query: SqlQuery, options?: ReadOptions): Promise<unknown>;
  /** Only a node has it. A client keeps a session by itself. */
  session?(options?: ProposeOptions): Promise<ClientSession<SqlCommand, unknown>>;
}

/** A place in the queue of the write lock, which is renewed until `forget` or `release` is called. */
export interface HeldTicket {
  readonly ticket: Ticket;
  /** Whether the cluster has the command `commit-turn`. */
  readonly hasTurns: boolean;
  /** A reading of the client's clock that precedes the stamp with which the ticket got the lock. */
  readonly grantedAfter: number;
  /** Lets the next caller of this client take a ticket. Its command then shares a disk write with the holder's commit. */
  makeRoom(): void;
  forget(): void;
  /** Never rejects: a ticket that could not be given up expires. */
  release(): Promise<void>;
}

const COMMIT_WAIT_MS = 250;
const RENEW_MS = LEASE_MS / 4;
const LONG = { consistency: 'local', [knownToBeLong]: true } as const;

/** Sends the commands and queries of a `SqlClient`. Each command is applied once, however often it is sent. */
export class ClusterLink {
  readonly clock: Clock;
  readonly #cluster: SqlCluster;
  readonly #options: ProposeOptions;
  /** A session limits its commands in flight, so many concurrent callers on a node need several. */
  #sessions: ClientSession<SqlCommand, unknown>[] = [];
  #hasTurns = false;
  #opening: Promise<unknown> | null = null;
  readonly #tickets: TicketLimit<HeldTicket>;

  constructor(cluster: SqlCluster, clock: Clock, timeoutMs: number | undefined) {
    this.clock = clock;
    this.#tickets = new TicketLimit(clock);
    this.#cluster = cluster;
    this.#options = { timeoutMs, forward: true };
  }

  /** The limit for the results that one call collects. Only a member's process has one. */
  get resultWeightMax(): number {
    return weightLimits.get(this.#cluster)?.maxOf('query') ?? Number.POSITIVE_INFINITY;
  }

  async propose<Result>(plain: SqlCommand): Promise<Result> {
    const command = withTimeout(plain, this.#options.timeoutMs);
    // A renewal that waited in a queue would let the ticket expire, because time passes in the log meanwhile.
    const options = plain[0] === 'renew' ? { ...this.#options, priority: 'high' as const } : this.#options;
    for (;;) {
      const session = this.#sessions.find(({ room }) => room > 0);
      let sequence = 0;
      try {
        if (this.#cluster.session === undefined)
          return (await this.#cluster.propose(command, options)) as Result;
        if (session === undefined) await this.#openSession();
        else {
          const before = session.lastSequence;
          const result = session.propose(command, options);
          if (session.lastSequence > before) sequence = session.lastSequence;
          return (await result) as Result;
        }
      } catch (error) {
        session?.giveUp(sequence);
        if (error instanceof CommandRefused) throw new SqlError(failureOf(error));
        const isGone =
          error instanceof SessionExpired && error.reason === 'session-gone' && session !== undefined;
        if (isGone) this.#sessions = this.#sessions.filter((other) => other !== session);
        const isOverwritten = error instanceof ProposalDropped && error.reason === 'overwritten';
        if (!(isOverwritten || (isGone && error.outcomeKnown))) throw error;
      }
    }
  }

  read<Result>(query: SqlQuery, options: ReadOptions): Promise<Result> {
    const { timeoutMs } = this.#options;
    return this.#cluster.read(withTimeout(query, timeoutMs), { timeoutMs, ...options }) as Promise<Result>;
  }

  /** Makes a local read that waits for the writer, and so is not resent for being slow. */
  readLong<Result>(query: SqlQuery): Promise<Result> {
    return this.read(query, LONG);
  }

  /**
   * Waits for the write lock. Local reads are enough from then on, because they reflect the caller's own commands.
   *
   * @throws SqlError (`SQLITE_BUSY`) at the deadline.
   */
  async lock(isTransaction: boolean, deadline: number): Promise<HeldTicket> {
    do {
      const entered = !isTransaction || (await this.#tickets.enter(deadline));
      if (entered === false) break;
      if (entered !== true) return entered;
      const sentAt = this.clock.now();
      const [ticket, isGranted, time] = await this.propose<[Ticket, boolean, number?]>([
        'lock',
        isTransaction,
      ]).catch((error: unknown) => {
        if (isTransaction) this.#tickets.leave();
        throw error;
      });
      const held = {
        ...this.#keep(ticket, isTransaction),
        hasTurns: time !== undefined,
        grantedAfter: sentAt,
      };
      this.#hasTurns = held.hasTurns;
      if (isGranted) return held;
      const waitsUntil = Math.max(deadline, isTransaction ? this.#tickets.wantedUntil : 0);
      const query: SqlQuery = isTransaction && held.hasTurns ? ['wait', ticket, 'time'] : ['wait', ticket];
      const grant = this.#untilGranted(held, query, { joinedAt: Number(time), waitsUntil });
      const granted = await (waitsUntil > deadline ? this.#passingOnAfter(deadline, grant) : grant);
      if (granted !== null) return granted;
    } while (this.clock.now() < deadline);
    throw busy();
  }

  /** Whether a transaction of this client has a ticket, and plain writes could follow its commit. */
  get expectsCommit(): boolean {
    return this.#hasTurns && this.#tickets.isInUse;
  }

  /** Resolves when a transaction of this client gives up its ticket, or after `COMMIT_WAIT_MS` at the latest. */
  untilCommit(deadline: number): Promise<void> {
    return this.#tickets.untilOneLeaves(
      Math.max(0, Math.min(COMMIT_WAIT_MS, (deadline - this.clock.now()) / 4)),
    );
  }

  /** Closes the idle sessions. The others expire. */
  close(): void {
    for (const session of this.#sessions.splice(0))
      if (session.unanswered.length === 0) session.close(this.#options).catch(() => {});
  }

  /**
   * Resolves with the ticket once it has the lock, or with null if it has expired.
   *
   * @param times.joinedAt - The time in the stamp with which the ticket joined the queue.
   */
  async #untilGranted(
    held: HeldTicket,
    query: SqlQuery,
    { joinedAt, waitsUntil }: { joinedAt: number; waitsUntil: number },
  ): Promise<HeldTicket | null> {
    try {
      const timeoutMs = Math.max(1, Math.ceil(waitsUntil - this.clock.now()));
      const granted = await this.read<boolean | number>(query, { consistency: 'local', timeoutMs });
      if (typeof granted === 'number')
        return { ...held, grantedAfter: held.grantedAfter + Math.max(0, granted - joinedAt) };
      if (granted) return held;
      held.forget();
      return null;
    } catch (error) {
      void held.release();
      const isLate = error instanceof ReadFailed && ['timed-out', 'behind'].includes(error.reason as string);
      throw isLate ? busy() : error;
    }
  }

  /** Settles like `grant`, but fails at the deadline. A later grant then goes to another caller. */
  #passingOnAfter(deadline: number, grant: Promise<HeldTicket | null>): Promise<HeldTicket | null> {
    return new Promise((resolve, reject) => {
      const timer = new Timer(this.clock);
      timer.start(Math.max(0, deadline - this.clock.now()), () => reject(busy()));
      grant
        .then((held) => {
          if (timer.isRunning) resolve(held);
          else if (held !== null && !this.#tickets.passOn(held)) void held.release();
        }, reject)
        .finally(() => timer.stop());
    });
  }

  #keep(ticket: Ticket, isTransaction: boolean): Omit<HeldTicket, 'hasTurns' | 'grantedAfter'> {
    const timer = new Timer(this.clock);
    const send = (kind: 'renew' | 'unlock'): Promise<void> =>
      this.propose<void>([kind, ticket]).catch(() => {});
    const renewLater = (): void =>
      timer.start(RENEW_MS, () => {
        renewLater();
        void send('renew');
      });
    renewLater();
    let isCounted = isTransaction;
    const makeRoom = (): void => {
      if (isCounted) this.#tickets.leave();
      isCounted = false;
    };
    const forget = (): void => {
      timer.stop();
      makeRoom();
    };
    return {
      ticket,
      makeRoom,
      forget,
      release() {
        forget();
        return send('unlock');
      },
    };
  }

  #openSession(): Promise<unknown> | undefined {
    this.#opening ??=
      this.#cluster
        .session?.(this.#options)
        .then((session) => this.#sessions.push(session))
        .finally(() => {
          this.#opening = null;
        }) ?? null;
    return this.#opening ?? undefined;
  }
}

export function busy(): SqlError {
  const message = 'database is locked: a transaction held the write lock for longer than busyTimeoutMs';
  return new SqlError({ message, code: 'SQLITE_BUSY', rawCode: 5 });
}

export function resultsOf(answer: Answer): readonly WireResult[] {
  if ('code' in answer) throw new SqlError(answer);
  return answer;
}
