import { hooks, type QueryContext, type StateMachine } from '../state-machine.ts';

/**
 * Returns whether `query` is called with a `QueryContext`. Earlier releases passed one argument, so a program may use
 * an optional second parameter for its own purposes, as in `query(prefix, limit = 10)`. Without the `querySignal`
 * hook, the context is therefore passed only to a function that can take it and that mentions `signal`.
 */
export function takesQueryContext(
  stateMachine: Pick<StateMachine<never, unknown, never, unknown>, 'query' | typeof hooks>,
): boolean {
  const { query } = stateMachine;
  return stateMachine[hooks]?.querySignal ?? (query.length !== 1 && /\bsignal\b/.test(String(query)));
}

/** Creates its signal on first use, because an `AbortSignal` costs more than the rest of a read. */
export class LazyQueryContext implements QueryContext {
  #controller: AbortController | null = null;
  #failure: { readonly error: unknown } | null = null;

  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.#failure !== null) this.#controller.abort(this.#failure.error);
    }
    return this.#controller.signal;
  }

  abort(error: unknown): void {
    this.#failure = { error };
    this.#controller?.abort(error);
  }
}
