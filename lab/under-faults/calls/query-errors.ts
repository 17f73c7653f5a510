import type { Outcome as Answer, Envelope } from '../../../src/definition/envelope.ts';
import { atSiteOf } from '../../sandbox/call-site.ts';
import type { Outcome } from '../cluster/calls.ts';
import type { Fault } from '../fault.ts';
import { printBriefly, printedAsCall } from '../instance/print.ts';

/** The errors are recognized by name, because a test runner may give the user's code its own classes. */
const NEVER_INTENDED = ['TypeError', 'ReferenceError'];

/** Judges the errors of queries. Every instance throws the same ones, so no comparison notices them. */
export class QueryErrors {
  /** Returns whether a script has made this query, and has not got an answer. */
  isOfScript: (query: unknown) => boolean = () => false;
  readonly #isDefined: boolean;
  /** For each query, its last error, or null once it has answered. */
  readonly #errors = new Map<string, string | null>();
  /** For each query, the first fault that was left to a script. */
  readonly #leftToScript = new Map<string, string>();

  constructor({ isDefined }: { readonly isDefined: boolean }) {
    this.#isDefined = isDefined;
  }

  /**
   * Counts the outcome of a query. Returns null unless it is an error that cannot be intended.
   *
   * @param answerer - Its `context` begins the message.
   */
  judge(
    query: unknown,
    outcome: Omit<Outcome, 'text'>,
    answerer: { readonly code: string; readonly context: string },
  ): Fault | null {
    const { error } = outcome;
    if (answerer.code === 'new') this.#count(query, outcome);
    if (!this.#isDefined || !NEVER_INTENDED.includes(Object(error).name)) return null;
    return {
      kind: 'throws',
      rule: 'A query throws no TypeError or ReferenceError. It refuses an input with CommandRefused.',
      message: `${answerer.context}the query ${printBriefly(printedAsCall(query))} threw ${String(error)}${atSiteOf(error)}`,
    };
  }

  /** Turns the fault of a query into a warning if its error goes to a script, which may assert it. Returns whether it did. */
  leaveToScript(query: unknown, { message }: Fault): boolean {
    if (!this.isOfScript(query)) return false;
    const name = this.#nameOf(query);
    if (!this.#leftToScript.has(name))
      this.#leftToScript.set(name, `${message}. If that is intended, throw CommandRefused instead`);
    return true;
  }

  warnings(): string[] {
    const neverAnswered = [...this.#errors].flatMap(([name, error]) =>
      error === null || this.#leftToScript.has(name)
        ? []
        : `every call of ${name} threw, the last one ${printBriefly(error)}`,
    );
    return [...this.#leftToScript.values(), ...neverAnswered];
  }

  /** Counts a call of a query. `error` is null if it has answered. */
  note(query: unknown, error: string | null): void {
    const name = this.#nameOf(query);
    if (this.#errors.get(name) !== null) this.#errors.set(name, error);
  }

  #nameOf(query: unknown): string {
    return this.#isDefined ? `the query ${(query as Envelope | undefined)?.[1]}` : 'query()';
  }

  #count(query: unknown, { kind, value, error }: Omit<Outcome, 'text'>): void {
    const [isAnswer, message] = this.#isDefined && kind === 'result' ? (value as Answer) : [1];
    if (kind === 'refusal') this.note(query, String(error));
    else this.note(query, isAnswer === 1 ? null : `CommandRefused: ${message}`);
  }
}
