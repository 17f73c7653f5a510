import { keyOfCall } from '../../common/watches/protocol.ts';
import type { CheckedInput } from '../input-checks.ts';

/** One run of an asynchronous schema. `input` is null until it has settled. */
interface Awaited {
  input: CheckedInput | null;
  readonly settled: Promise<void>;
}

/** Runs the schema of an encoded call. */
type Check = (call: Uint8Array) => CheckedInput | Promise<CheckedInput> | null;

/**
 * Keeps the results of asynchronous schemas until the draft runs their calls. A result is found by the bytes of its call, because
 * a follower may send the call again meanwhile. Each member has results only for its latest batch, which bounds their number.
 */
export class AwaitedInputs {
  readonly #check: Check;
  /** Equal calls get a run each, because a schema can add a random default. */
  readonly #members = new Map<string, Map<string, Awaited[]>>();

  constructor(check: Check) {
    this.#check = check;
  }

  /** Starts the schemas of a member's next calls. Returns a promise, which never rejects, unless all have finished. */
  prepare(member: string, calls: readonly Uint8Array[]): Promise<unknown> | null {
    const earlier = this.#members.get(member);
    const runs = new Map<string, Awaited[]>();
    const unsettled: Promise<void>[] = [];
    for (const call of calls) {
      const key = keyOfCall(call);
      const run = earlier?.get(key)?.shift() ?? awaited(this.#check(call));
      if (run === null) continue;
      runs.set(key, [...(runs.get(key) ?? []), run]);
      if (run.input === null) unsettled.push(run.settled);
    }
    if (runs.size === 0) this.#members.delete(member);
    else this.#members.set(member, runs);
    return unsettled.length === 0 ? null : Promise.all(unsettled);
  }

  /** Removes and returns a finished result for this call, or returns null if there is none. */
  take(call: Uint8Array): CheckedInput | null {
    if (this.#members.size === 0) return null;
    const key = keyOfCall(call);
    for (const runs of this.#members.values()) {
      const input = runs.get(key)?.[0]?.input ?? null;
      if (input === null) continue;
      runs.get(key)?.shift();
      return input;
    }
    return null;
  }
}

function awaited(result: ReturnType<Check>): Awaited | null {
  if (!(result instanceof Promise)) return null;
  const run: Awaited = {
    input: null,
    settled: result.then((input) => {
      run.input = input;
    }),
  };
  return run;
}
