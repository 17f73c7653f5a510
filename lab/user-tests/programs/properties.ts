import { isPromise } from 'node:util/types';
import { definedHooksOf } from '../../../src/definition/replica/plugin/internals.ts';
import { hooks, type StateMachineHooks } from '../../../src/node/base/state-machine.ts';
import { enterThread } from '../sandbox/application/thread-environment.ts';
import { formatLength } from '../search/print.ts';
import type { RunContext } from './run-context.ts';

type Machine = { readonly [hooks]?: StateMachineHooks };
export type Check = (state: never) => unknown;

/** The default time for `eventually`. It outlasts a lease, and a shutdown that needs its whole grace period. */
export const EVENTUALLY_MS = 60_000;
/** A worker that a fault has just released needs this long to act on what it believes. */
export const SETTLING_MS = 1000;
const POLL_MS = 500;
const POLLS_MAX = 120;

/** Checks `always` and `eventually` in one run. */
export class Properties {
  readonly #run: RunContext;
  readonly #invariants: Check[] = [];
  /** The state machine that has applied the most entries. It stays readable after its node has crashed. */
  #latest: { readonly index: number; readonly machine: Machine | undefined } = {
    index: -1,
    machine: undefined,
  };
  #checkedSteps = -1;

  constructor(run: RunContext) {
    this.#run = run;
  }

  always(check: Check): void {
    this.#invariants.push(check);
    this.noteStep();
  }

  /** Notes a step of something other than the user's programs. */
  noteStep(): void {
    this.#checkedSteps = -1;
  }

  /** Call it when a replica has applied an entry. */
  onApplied(index: number, machineOf: () => Machine | undefined): void {
    if (index <= this.#latest.index) return;
    this.#latest = { index, machine: machineOf() ?? this.#latest.machine };
    this.noteStep();
  }

  /** Evaluates the invariants if anything has taken a step. Call it after every event. They see the true date. */
  check(): void {
    const run = this.#run;
    if (run.steps === this.#checkedSteps) return;
    this.#checkedSteps = run.steps;
    for (const invariant of this.#invariants) {
      try {
        const verdict = enterThread(run.worldThread, () => invariant(this.#state));
        if (isPromise(verdict)) {
          verdict.catch(() => {});
          throw new TypeError('its function returned a promise, but must be synchronous');
        }
        if (verdict === false) throw new Error('it returned false');
      } catch (error) {
        run.fail('`always` failed', error);
      }
    }
  }

  /**
   * Resolves with true once the check passes. After `withinMs`, it fails the run and resolves with false.
   *
   * @param sleep - Waits on the thread on which the check is to run.
   */
  async eventually(check: Check, withinMs: number, sleep: (ms: number) => Promise<void>): Promise<boolean> {
    const run = this.#run;
    const untilMs = run.nowMs + withinMs;
    for (await sleep(SETTLING_MS); ; await sleep(Math.max(POLL_MS, withinMs / POLLS_MAX))) {
      try {
        if ((await check(this.#state)) === false) throw new Error('it returned false');
        return true;
      } catch (error) {
        if (run.nowMs < untilMs) continue;
        run.fail(`\`eventually\` still failed ${formatLength(withinMs)} after all faults had ended`, error);
        return false;
      }
    }
  }

  /** The tables of a definition, or a hand-written state machine itself. */
  get #state(): never {
    const { machine } = this.#latest;
    return (definedHooksOf(machine?.[hooks])?.database.tables ?? machine) as never;
  }
}
