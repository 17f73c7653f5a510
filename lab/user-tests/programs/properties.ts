import { isPromise } from 'node:util/types';
import { definedHooksOf } from '../../../src/definition/replica/plugin/internals.ts';
import { hooks, type StateMachineHooks } from '../../../src/node/base/state-machine.ts';
import { enterThread } from '../sandbox/application/thread-environment.ts';
import { describeTasksLeft } from '../search/describe-tasks.ts';
import { formatLength, printBriefly } from '../search/print.ts';
import type { RunContext } from './run-context.ts';
import { whyNoVerdict } from './verdicts.ts';

type Machine = { readonly [hooks]?: StateMachineHooks };
export type Check = (state: never) => unknown;

/** The default time for `eventually`. It outlasts a lease, and a shutdown that needs its whole grace period. */
export const EVENTUALLY_MS = 60_000;
/** A worker that a fault has just released needs this long to act on what it believes. */
export const SETTLING_MS = 1000;
const POLL_MS = 500;
const POLLS_MAX = 120;

/** The way in which a testing function repeats the check of `eventually`. */
interface Polling {
  readonly withinMs: number;
  /** Waits on the thread on which the check is to run. */
  sleep(ms: number): Promise<void>;
  call: Check;
  /** Returns the time at which the latest fault has ended, or Infinity during a fault. Default: all have ended. */
  calmSinceMs?(): number;
}

/** Checks `always`, `sometimes` and `eventually` in one run. */
export class Properties {
  /** For each name given to `sometimes`, whether a check with that name has passed. */
  readonly reached = new Map<string, boolean>();
  readonly #run: RunContext;
  readonly #invariants: Check[] = [];
  readonly #goals: (readonly [name: string, check: Check])[] = [];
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

  sometimes(name: string, check: Check): void {
    this.reached.getOrInsert(name, false);
    this.#goals.push([name, check]);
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
        if (verdict !== undefined && !verdict) throw new Error(`it returned ${printBriefly(verdict)}`);
      } catch (error) {
        run.fail('`always` failed', error);
      }
    }
    for (const [name, check] of this.#goals)
      if (!this.reached.get(name)) this.reached.set(name, this.#holds(name, check));
  }

  #holds(name: string, check: Check): boolean {
    let verdict: unknown;
    try {
      verdict = enterThread(this.#run.worldThread, () => check(this.#state));
    } catch {
      return false;
    }
    if (isPromise(verdict)) verdict.catch(() => {});
    const why = isPromise(verdict) ? 'it must be synchronous' : whyNoVerdict(check, verdict);
    if (why !== null)
      this.#run.fail(`The check of \`sometimes(${printBriefly(name)})\` is invalid`, new TypeError(why));
    return verdict !== false;
  }

  /**
   * Resolves with true once the check passes with no fault in progress. If it still fails `withinMs` after the end of the last
   * fault, this fails the run and resolves with false.
   *
   * @param check - The function as the user has written it.
   */
  async eventually(
    check: (...given: never[]) => unknown,
    { withinMs, sleep, call, calmSinceMs = () => 0 }: Polling,
  ): Promise<boolean> {
    const run = this.#run;
    const beganAtMs = run.nowMs;
    for (await sleep(SETTLING_MS); ; await sleep(Math.max(POLL_MS, withinMs / POLLS_MAX))) {
      const calmMs = calmSinceMs();
      if (calmMs > beganAtMs && run.nowMs < calmMs + SETTLING_MS) continue;
      try {
        if (!this.#isValid(check, await call(this.#state))) return false;
        // A fault that has begun during the check may still undo what it has seen.
        if (calmSinceMs() === calmMs) return true;
      } catch (error) {
        if (run.nowMs < Math.max(beganAtMs, calmSinceMs()) + withinMs) continue;
        const heading = `\`eventually\` still failed ${formatLength(withinMs)} after all faults had ended`;
        run.fail(heading, error, this.#tasksLeft);
        return false;
      }
    }
  }

  /** @throws Error if the verdict is false. */
  #isValid(check: (...given: never[]) => unknown, verdict: unknown): boolean {
    if (verdict === false) throw new Error('it returned false');
    const why = whyNoVerdict(check, verdict);
    if (why !== null) this.#run.fail('The check of `eventually` is invalid', new TypeError(why));
    return why === null;
  }

  get #tasksLeft(): string[] {
    const defined = definedHooksOf(this.#latest.machine?.[hooks]);
    return defined === undefined ? [] : describeTasksLeft(defined);
  }

  /** The tables of a definition, or a hand-written state machine itself. */
  get #state(): never {
    const { machine } = this.#latest;
    return (definedHooksOf(machine?.[hooks])?.database.tables ?? machine) as never;
  }
}
