import { CommandRefused } from '../../../../src/common/errors.ts';
import { copyData } from '../../../../src/definition/base/data.ts';
import { takesQueryContext } from '../../../../src/node/reads/query-context.ts';
import { isPromiseLike } from '../../../../src/platform/promise-like.ts';
import { type Environment, withEnvironment } from '../../sandbox/environment.ts';
import { limitedYields } from '../../sandbox/state-machine/held-timers.ts';
import { copyQuery, describeQuery } from '../../search/print.ts';
import { type Outcome, textOf } from '../cluster/calls.ts';
import { failWaiting } from '../fault.ts';
import type { CreatedMachine } from './created-machine.ts';
import { PENDING, QUERY_PATIENCE_MS, settled, settledWithin, settledWithoutIo } from './settle.ts';
import type { Subject } from './subject.ts';

/** Makes the queries of one instance, and gives up on those that wait for a later command. */
export class QueryDriver {
  /** True if `query` has used the clock or randomness, so that its results may differ between instances. */
  isNondeterministic = false;
  readonly #subject: Subject;
  readonly #created: CreatedMachine;
  readonly #environment: Environment;
  readonly #takesSignal: boolean;

  constructor(subject: Subject, created: CreatedMachine, environment: Environment) {
    this.#subject = subject;
    this.#created = created;
    this.#takesSignal = takesQueryContext(created.machine);
    this.#environment = {
      ...environment,
      onUse: ({ source, locate }) => {
        this.isNondeterministic ||= source === 'time or chance' && locate() !== null;
      },
      // A query that waits often sets a timeout, which would outlast the test.
      captureTimers: () => (created.isPersistent ? null : () => {}),
    };
  }

  /** @throws FaultFound, or `QueryWaits` for the first query of the test that is not answered at once. */
  async ask(query: unknown): Promise<Outcome> {
    if (this.#subject.isDefined) {
      const outcome = this.askUnprinted(query);
      return outcome.kind === 'result' ? { ...outcome, text: this.#subject.textOf(outcome.value) } : outcome;
    }
    const { isPersistent } = this.#created;
    const abort = new AbortController();
    const answer = this.start(query, abort);
    if (isPersistent && !this.#takesSignal) return settled(answer, describeQuery(query), true);
    const outcome = await (isPersistent
      ? settledWithin(answer, QUERY_PATIENCE_MS)
      : settledWithoutIo(answer));
    if (outcome !== PENDING) return outcome;
    abort.abort();
    if (!isPersistent && !this.#subject.acceptsWaiting(query)) failWaiting(describeQuery(query));
    return { kind: 'waiting', text: 'no answer yet', value: null };
  }

  /** Asks a definition, which answers at once. Printing an answer costs more than finding it, so its text is empty. */
  askUnprinted(query: unknown): Outcome {
    try {
      const value = withEnvironment(this.#environment, () =>
        this.#created.machine.query(copyData(query, 'query')),
      );
      return { kind: 'result', text: '', value };
    } catch (error) {
      return refusalOf(error);
    }
  }

  /** Calls `query` without a limit on how long it takes. The outcome is a promise only if the answer is. */
  start(query: unknown, abort: AbortController): Outcome | Promise<Outcome> {
    const context = this.#takesSignal ? [{ signal: abort.signal }] : [];
    const environment = this.#created.isPersistent
      ? this.#environment
      : { ...this.#environment, onYield: limitedYields(this.#subject.queriesWait, resumeSoon) };
    const resultOf = (value: unknown): Outcome => {
      const text = textOf(value);
      this.#subject.noteUnreadable('query()', value, text);
      return { kind: 'result', text, value };
    };
    try {
      const answer = withEnvironment(environment, () =>
        this.#created.machine.query(copyQuery(query), ...context),
      );
      return isPromiseLike(answer) ? Promise.resolve(answer).then(resultOf, refusalOf) : resultOf(answer);
    } catch (error) {
      return refusalOf(error);
    }
  }
}

/** No command runs during a query here, so it need not wait for the event loop. */
function resumeSoon(resume: () => void): void {
  void Promise.resolve().then(resume);
}

function refusalOf(error: unknown): Outcome {
  return {
    kind: 'refusal',
    text: error instanceof CommandRefused ? textOf(error) : String(error),
    value: null,
    error,
  };
}
