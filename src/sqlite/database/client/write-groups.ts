import { ProposalDropped } from '../../../common/errors.ts';
import type { Clock } from '../../../platform/clock.ts';
import { type Failure, ROW_CHANGE, type WireResult, type WireStatement } from '../protocol.ts';
import { SqlError } from '../statements.ts';

type Outcomes = readonly (WireResult | Failure)[];

/** A group is sent once it has about this size, and a larger statement is sent alone. */
const GROUP_BYTES = 32 * 1024;

/**
 * Sends the small writes that concurrent callers make in one event-loop turn as one command, in which each succeeds
 * or fails by itself. A command in a session costs about as much as an insert does.
 */
export class WriteGroups {
  readonly #clock: Clock;
  readonly #send: (statements: readonly WireStatement[]) => Promise<Outcomes>;
  #next: {
    readonly statements: WireStatement[];
    bytes: number;
    readonly outcomes: Promise<Outcomes>;
  } | null = null;
  #pending = 0;

  constructor(clock: Clock, send: (statements: readonly WireStatement[]) => Promise<Outcomes>) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Gives null if the statement must be sent as a command of its own. A lone caller's always is, so it waits for nothing. */
  add(statement: WireStatement): Promise<WireResult | null> | null {
    const bytes = this.#pending === 0 ? GROUP_BYTES : bytesInGroup(statement);
    if (bytes >= GROUP_BYTES) return null;
    if (this.#next === null || this.#next.bytes >= GROUP_BYTES) {
      const statements: WireStatement[] = [];
      const outcomes = new Promise<void>((resolve) => this.#clock.endOfTurn(resolve)).then(() => {
        if (this.#next?.statements === statements) this.#next = null;
        return this.#send(statements);
      });
      this.#next = { statements, bytes: 0, outcomes: this.track(outcomes) };
    }
    this.#next.bytes += bytes;
    const at = this.#next.statements.push(statement) - 1;
    return this.#next.outcomes.then(
      (outcomes) => {
        const outcome = outcomes[at] as Outcomes[number];
        if ('code' in outcome) throw new SqlError(outcome);
        return outcome;
      },
      (error: unknown) =>
        error instanceof ProposalDropped && error.reason === 'too-large' ? null : Promise.reject(error),
    );
  }

  /** Counts a write as in flight until it settles. */
  track<T>(write: Promise<T>): Promise<T> {
    this.#pending += 1;
    return write.finally(this.#onSettled);
  }

  readonly #onSettled = (): void => {
    this.#pending -= 1;
  };
}

/** Only plain changes of rows are grouped, and only if their result is small, because a large one could be lost. */
function bytesInGroup([sql, values]: WireStatement): number {
  if (!Array.isArray(values) || !ROW_CHANGE.test(sql)) return GROUP_BYTES;
  if (/\breturning\b/i.test(sql) && /^(update|delete)|\bselect\b/i.test(sql)) return GROUP_BYTES;
  return values.reduce((bytes: number, value) => bytes + 8 + (value?.length ?? 0), sql.length);
}
