import { keyOfCall } from '../../../common/watches/protocol.ts';
import type { CheckedInput } from '../handlers/input-checks.ts';

/** One run of an asynchronous schema. `input` is null until it has settled. */
interface Awaited {
  input: CheckedInput | null;
  readonly settled: Promise<void>;
}

/** Runs the schema of an encoded call. */
type Check = (call: Uint8Array) => CheckedInput | Promise<CheckedInput> | null;

/** Stands for a call that need not wait. Its input is checked again when it runs, so that the waiting calls stay encoded. */
const NOT_AWAITED = 'not awaited';
type Run = Awaited | typeof NOT_AWAITED;

/**
 * Keeps the results of asynchronous schemas until the draft runs their calls. A result is found by the bytes of its call, because
 * a follower may send the call again meanwhile. Each member has results only for its latest batch, which bounds their number.
 *
 * A member's calls run in order, so each waits for its own schema and those before it. It must not wait for later ones, because
 * under steady load there is always one that has just begun.
 */
export class AwaitedInputs {
  readonly #check: Check;
  /** Equal calls get a run each, because a schema can add a random default. */
  readonly #members = new Map<string, Map<string, Run[]>>();

  constructor(check: Check) {
    this.#check = check;
  }

  /** Starts the schemas of a member's next calls. Returns a promise, which never rejects, if the first call must wait for its own. */
  prepare(member: string, calls: readonly Uint8Array[]): Promise<unknown> | null {
    const earlier = this.#members.get(member);
    const runs = new Map<string, Run[]>();
    let first: Run | undefined;
    for (const call of calls) {
      const key = keyOfCall(call);
      const run = earlier?.get(key)?.shift() ?? runOf(this.#check(call));
      runs.getOrInsert(key, []).push(run);
      first ??= run;
    }
    if (runs.size === 0) this.#members.delete(member);
    else this.#members.set(member, runs);
    return isPending(first) ? first.settled : null;
  }

  /** Removes and returns the result for a member's next call, unless it is still pending. Returns null if there is none. */
  take(member: string, call: Uint8Array): CheckedInput | 'pending' | null {
    const runs = this.#members.get(member)?.get(keyOfCall(call));
    if (isPending(runs?.[0])) return 'pending';
    const run = runs?.shift();
    return typeof run === 'object' ? run.input : null;
  }
}

function isPending(run: Run | undefined): run is Awaited {
  return typeof run === 'object' && run.input === null;
}

function runOf(result: ReturnType<Check>): Run {
  if (!(result instanceof Promise)) return NOT_AWAITED;
  const run: Awaited = {
    input: null,
    settled: result.then((input) => {
      run.input = input;
    }),
  };
  return run;
}
