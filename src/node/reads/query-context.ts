import { hooks, type QueryContext, type StateMachine } from '../base/state-machine.ts';

/**
 * Returns whether `query` is called with a `QueryContext`. A state machine must ask for it, because the first two releases pass
 * one argument, and a program may use a second parameter for its own purposes, as in `query(prefix, limit = 10)`.
 */
export function takesQueryContext(
  stateMachine: Pick<StateMachine<never, unknown, never, unknown>, typeof hooks>,
): boolean {
  return stateMachine[hooks]?.querySignal === true;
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
