import { asRefusal } from '../../../../src/common/apply-outcome.ts';
import type { Outcome as Answer, Envelope } from '../../../../src/definition/base/envelope.ts';
import { atSiteOf } from '../../sandbox/call-site.ts';
import { type Gap, gapAdvice } from '../../search/gaps.ts';
import { describeQuery, printBriefly } from '../../search/print.ts';
import type { Outcome } from '../cluster/calls.ts';
import type { Fault } from '../fault.ts';

interface QuerySubject {
  readonly isDefined: boolean;
  readonly gaps: readonly string[];
  readonly asCall: (query: unknown) => unknown;
}

/** Judges the errors of queries. Every instance throws the same ones, so no comparison notices them. */
export class QueryErrors {
  /** Set if a cluster's fault must not end its run at once. It then gets that fault. */
  defer: ((fault: Fault) => void) | null = null;
  readonly #isDefined: boolean;
  readonly #asCall: QuerySubject['asCall'];
  readonly #gaps: readonly string[];
  /** For each query, its last error, or null once it has answered. */
  readonly #errors = new Map<string, string | null>();

  constructor({ isDefined, gaps, asCall }: QuerySubject) {
    this.#asCall = asCall;
    this.#gaps = gaps;
    this.#isDefined = isDefined;
  }

  /**
   * Counts the outcome of a query. Returns null unless it is an error other than a refusal or a declared gap.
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
    if (error === undefined || asRefusal(error) !== null) return null;
    const { name = 'Error' } = Object(error);
    if (this.#gaps.includes(name)) return null;
    const call = this.#isDefined ? `the query ${printBriefly(this.#asCall(query))}` : describeQuery(query);
    return {
      kind: 'throws',
      rule: 'A query answers, or refuses its input with CommandRefused.',
      message: `${answerer.context}${call} threw ${String(error)}${atSiteOf(error)}\n  ${gapAdvice([name])}`,
    };
  }

  /** Returns the queries that have never answered. */
  gaps(): Gap[] {
    return [...this.#errors].flatMap(([name, error]) => {
      if (error === null) return [];
      const query = this.#isDefined ? `the query ${name}` : name;
      return {
        name,
        message: `every call of ${query} threw, the last one ${printBriefly(error)}`,
        isByChance: true,
      };
    });
  }

  /** Counts a call of a query. `error` is null if it has answered. */
  note(query: unknown, error: string | null): void {
    const name = this.#nameOf(query);
    if (this.#errors.get(name) !== null) this.#errors.set(name, error);
  }

  #nameOf(query: unknown): string {
    return this.#isDefined ? String((query as Envelope | undefined)?.[1]) : 'query()';
  }

  #count(query: unknown, { kind, value, error }: Omit<Outcome, 'text'>): void {
    const [isAnswer, message] = this.#isDefined && kind === 'result' ? (value as Answer) : [1];
    if (kind === 'refusal') this.note(query, String(error));
    else this.note(query, isAnswer === 1 ? null : `CommandRefused: ${message}`);
  }
}
