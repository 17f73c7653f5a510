import { ProposalDropped, ValueRefused } from '../../../common/errors.ts';
import type { Clock } from '../../../platform/clock.ts';
import { Timer } from '../../../platform/timer.ts';
import { type Failure, ROW_CHANGE, type WireResult, type WireStatement } from '../protocol/protocol.ts';
import { SqlError, sizeOfValues } from '../protocol/statements.ts';
import { locatedInBatch } from './failed-statement.ts';

type Outcome = WireResult | Failure;
type Outcomes = readonly Outcome[];
/** The outcome of a statement that was sent again is still pending. */
type GroupOutcomes = readonly (Outcome | Promise<Outcome>)[];

interface Group {
  readonly statements: WireStatement[];
  bytes: number;
  readonly outcomes: Promise<GroupOutcomes>;
  send(): void;
}

/** A group is sent once it has about this size, and a larger statement is sent alone. */
const GROUP_BYTES = 32 * 1024;
/** This many unanswered writes are a backlog. */
const BACKLOG_WRITES = 32;
/** A group's timeout begins when it is sent, so its wait must be short. */
const LINGER_MS = 50;

/**
 * Sends the small writes that concurrent callers make in one event-loop turn as one command, in which each succeeds
 * or fails by itself. A command in a session costs about as much as an insert does.
 *
 * Behind a backlog, a group also takes the writes of later turns. Calls that arrive one by one would otherwise queue up as
 * small commands, of which a session's window holds too few to catch up.
 */
export class WriteGroups {
  readonly #clock: Clock;
  readonly #send: (statements: readonly WireStatement[]) => Promise<Outcomes>;
  /** Runs while the open group stays open beyond its turn. */
  readonly #lingering: Timer;
  /** The only group that has not been sent. */
  #next: Group | null = null;
  #pending = 0;

  constructor(clock: Clock, send: (statements: readonly WireStatement[]) => Promise<Outcomes>) {
    this.#clock = clock;
    this.#lingering = new Timer(clock);
    this.#send = send;
  }

  /** Gives null if the statement must be sent as a command of its own. A lone caller's always is, so it waits for nothing. */
  add(statement: WireStatement): Promise<WireResult | null> | null {
    const bytes = this.#pending === 0 ? GROUP_BYTES : bytesInGroup(statement);
    if (bytes >= GROUP_BYTES) return null;
    if (this.#next === null || this.#next.bytes >= GROUP_BYTES) this.#next = this.#open();
    this.#next.bytes += bytes;
    const at = this.#next.statements.push(statement) - 1;
    return this.#next.outcomes.then(
      (outcomes) => {
        const outcome = outcomes[at] as GroupOutcomes[number];
        return outcome instanceof Promise
          ? outcome.then((later) => resultOf(later, statement))
          : resultOf(outcome, statement);
      },
      (error: unknown) => (mayPassAlone(error) ? null : Promise.reject(error)),
    );
  }

  /** Counts a write as in flight until it settles. */
  track<T>(write: Promise<T>): Promise<T> {
    this.#pending += 1;
    return write.finally(this.#onSettled);
  }

  /** Sends the open group. Call it before any other write, which would otherwise overtake the writes of earlier calls. */
  readonly flush = (): void => {
    const group = this.#next;
    this.#next = null;
    this.#lingering.stop();
    group?.send();
  };

  #open(): Group {
    this.flush();
    const statements: WireStatement[] = [];
    let send!: () => void;
    const outcomes = new Promise<GroupOutcomes>((resolve) => {
      send = () => resolve(this.#sendGroup(statements));
    });
    this.#clock.endOfTurn(() => {
      if (this.#next?.statements !== statements) return;
      if (this.#isBehindBacklog) this.#lingering.start(LINGER_MS, this.flush);
      else this.flush();
    });
    return { statements, bytes: 0, outcomes: this.track(outcomes), send };
  }

  /**
   * A group needs the disk space of all its statements at once, so a statement may be refused only for the space that earlier
   * ones have taken. A refusal has no effect, so those statements go again as a new group. Each such group is smaller.
   */
  async #sendGroup(statements: readonly WireStatement[]): Promise<GroupOutcomes> {
    const outcomes = await this.#send(statements);
    if (!outcomes.some(lacksSpace)) return outcomes;
    const firstSuccess = outcomes.findIndex((outcome) => !('code' in outcome));
    const again = outcomes.flatMap((outcome, at) => (at > firstSuccess && lacksSpace(outcome) ? at : []));
    if (firstSuccess < 0 || again.length === 0) return outcomes;
    const later = this.track(this.#sendGroup(again.map((at) => statements[at] as WireStatement)));
    const merged = [...outcomes] as GroupOutcomes[number][];
    for (const [next, at] of again.entries())
      merged[at] = later.then((all) => all[next] as GroupOutcomes[number]);
    return merged;
  }

  /** The open group counts as pending too. */
  get #isBehindBacklog(): boolean {
    return this.#pending > BACKLOG_WRITES;
  }

  readonly #onSettled = (): void => {
    this.#pending -= 1;
    if (this.#lingering.isRunning && !this.#isBehindBacklog) this.flush();
  };
}

/** A grouped write fails with the error that it would get alone. */
function resultOf(outcome: Outcome, statement: WireStatement): WireResult {
  if ('code' in outcome) throw locatedInBatch(new SqlError(outcome), [statement], 0);
  return outcome;
}

function lacksSpace(outcome: Outcome): boolean {
  return 'code' in outcome && outcome.code === 'SQLITE_FULL';
}

/** Whether a group was refused before it was sent, for a reason that need not concern each of its statements. */
function mayPassAlone(error: unknown): boolean {
  return error instanceof ValueRefused || (error instanceof ProposalDropped && error.reason === 'too-large');
}

/** Only plain changes of rows are grouped, and only if their result is small, because a large one could be lost. */
function bytesInGroup(statement: WireStatement): number {
  const [sql, values] = statement;
  if (values === null || !ROW_CHANGE.test(sql)) return GROUP_BYTES;
  if (/\breturning\b/i.test(sql) && /^(update|delete)|\bselect\b/i.test(sql)) return GROUP_BYTES;
  return sql.length + sizeOfValues(statement);
}
