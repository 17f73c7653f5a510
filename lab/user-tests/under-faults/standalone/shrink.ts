// Shrinking removes commands before it simplifies any value, because each later attempt is then cheaper. The order of the
// attempts depends only on which of them have failed, so one bit for each attempt records the result for a replay.

import type * as fc from 'fast-check';
import { shrink as shrinkRun } from '../../search/search.ts';
import type { Budget } from '../budget.ts';
import type { Arbitraries } from '../draws.ts';
import type { Fault } from '../fault.ts';
import { NO_PAUSE, type Pause } from '../timers/pauses.ts';
import { faultOf } from './run-trial.ts';
import type { Trial } from './trial.ts';

/** A bug found in a state machine without a cluster, and the smallest case found that reproduces it. */
export interface StandaloneFailure {
  readonly fault: Fault;
  readonly trial: Trial;
  /** Bit n is set if attempt n of the shrinking has failed too. */
  readonly shrunk: bigint;
}

interface Attempt {
  readonly trial: Trial;
  readonly fault: Fault | null;
  readonly bytes: number;
}

/** Yields smaller cases, and gets null for each that has not failed. */
type Attempts<Result = void> = Generator<Trial, Result, unknown>;

/** @param isSame - Whether a smaller case shows the same bug. Default: it breaks the same rule. */
export async function shrink(
  arbitraries: Arbitraries,
  budget: Budget,
  first: Pick<StandaloneFailure, 'fault' | 'trial'>,
  isSame = (fault: Fault): boolean => fault.kind === first.fault.kind && fault.rule === first.fault.rule,
): Promise<StandaloneFailure> {
  const { subject } = arbitraries;
  const { smallest, failedAttempts } = await shrinkRun<Trial, Attempt>(
    {
      simplify: ({ trial }) => new Shrinker(arbitraries, trial).attempts(),
      async run(trial) {
        const { bytesHandled } = subject;
        // An error of the test's own functions must not hide the failure that is known.
        const fault = await faultOf(subject, trial).catch(() => null);
        return { trial, fault, bytes: subject.bytesHandled - bytesHandled };
      },
      signatureOf: ({ fault }) => (fault !== null && isSame(fault) ? 'the same bug' : null),
      charge: ({ trial, bytes }) => budget.spend(trial.commands.length, bytes),
    },
    { ...first, bytes: 0 },
    budget,
  );
  return { fault: smallest.fault as Fault, trial: smallest.trial, shrunk: failedAttempts };
}

/** Runs only the case to which an earlier `shrink` has come. Returns null if it passes now. */
export async function repeatShrunk(
  arbitraries: Arbitraries,
  drawn: Trial,
  shrunk: bigint,
): Promise<StandaloneFailure | null> {
  const shrinker = new Shrinker(arbitraries, drawn);
  const attempts = shrinker.attempts();
  let next = attempts.next();
  for (let bits = shrunk; bits > 0n && !next.done; bits >>= 1n) next = attempts.next(bits & 1n || null);
  const fault = await faultOf(arbitraries.subject, shrinker.smallest);
  return fault && { fault, trial: shrinker.smallest, shrunk };
}

class Shrinker {
  smallest: Trial;
  readonly #arbitraries: Arbitraries;

  constructor(arbitraries: Arbitraries, trial: Trial) {
    this.#arbitraries = arbitraries;
    this.smallest = trial;
  }

  /** One change can make another possible, so the passes repeat. The commands of a cluster are only removed. */
  *attempts(): Attempts {
    for (let before: Trial | null = null; before !== this.smallest;) {
      before = this.smallest;
      yield* this.#removeCommands();
      if (before.committed !== undefined) continue;
      yield* this.#removePauses();
      const { commands, snapshotAfter } = this.smallest;
      if (snapshotAfter < commands.length) yield* this.#attempt({ snapshotAfter: commands.length });
      yield* this.#removeQueries();
      yield* this.#shrinkValues('commands');
      yield* this.#shrinkValues('queries');
    }
  }

  *#attempt(change: Partial<Trial>): Attempts<boolean> {
    const trial = { ...this.smallest, ...change };
    const hasFailed = (yield trial) !== null;
    if (hasFailed) this.smallest = trial;
    return hasFailed;
  }

  /** Removes halves, then quarters and so on, from the end. */
  *#removeCommands(): Attempts {
    let size = this.smallest.commands.length;
    do {
      size = Math.ceil(size / 2);
      for (let end = this.smallest.commands.length; end > 0; end -= size)
        yield* this.#attempt(without(this.smallest, Math.max(0, end - size), end));
    } while (size > 1);
  }

  /** A command may be needed only for its pause, which the command before it can take over. */
  *#removePauses(): Attempts {
    const all = this.smallest.pauses;
    if (all.every(isNone) || (yield* this.#attempt({ pauses: all.map(() => NO_PAUSE) }))) return;
    for (let at = all.length - 1; at >= 0; at -= 1) {
      const { pauses } = this.smallest;
      const pause = pauses[at] as Pause;
      if (isNone(pause) || (yield* this.#attempt({ pauses: pauses.with(at, NO_PAUSE) })) || at === 0)
        continue;
      const shorter = without(this.smallest, at, at + 1);
      const longer = { ms: Math.max(...all.map(({ ms }) => ms)) + (pauses[at - 1]?.ms ?? 0) };
      for (const moved of [pause, { ...longer, shareOfTimer: 1 }, longer])
        if (yield* this.#attempt({ ...shorter, pauses: shorter.pauses.with(at - 1, moved) })) break;
    }
  }

  /** One query stays, because it shows what a state holds, and so gives a failure a clearer message. */
  *#removeQueries(): Attempts {
    for (let at = this.smallest.queries.length - 1; at >= 0 && this.smallest.queries.length > 1; at -= 1) {
      const { queries, contexts } = this.smallest;
      yield* this.#attempt({
        queries: queries.toSpliced(at, 1),
        ...(contexts && { contexts: { ...contexts, queries: contexts.queries.toSpliced(at, 1) } }),
      });
    }
  }

  *#shrinkValues(section: 'commands' | 'queries'): Attempts {
    for (const at of this.smallest[section].keys()) while (yield* this.#shrinkValue(section, at));
  }

  /** Returns whether one of the value's simpler forms has failed too. */
  *#shrinkValue(section: 'commands' | 'queries', at: number): Attempts<boolean> {
    const { commands, queries, [section]: values } = this.smallest;
    const { contexts = { commands: commands.map(() => undefined), queries: queries.map(() => undefined) } } =
      this.smallest;
    for (const { value, context } of simplerThan(
      this.#arbitraries[section],
      values[at],
      contexts[section][at],
    )) {
      const change = {
        [section]: values.with(at, value),
        contexts: { ...contexts, [section]: contexts[section].with(at, context) },
      };
      if (yield* this.#attempt(change)) return true;
    }
    return false;
  }
}

function isNone({ ms }: Pause): boolean {
  return ms === 0;
}

/** The user's own filter or arbitrary may throw on a value that it did not generate. */
function* simplerThan(
  arbitrary: fc.Arbitrary<unknown> | null,
  value: unknown,
  context: unknown,
): Generator<fc.Value<unknown>> {
  try {
    if (arbitrary !== null && (context !== undefined || arbitrary.canShrinkWithoutContext(value)))
      yield* arbitrary.shrink(value, context);
  } catch {
    // The value stays as it is.
  }
}

/** Returns the case without the commands from position `from` up to `to`, and without their pauses. */
function without(trial: Trial, from: number, to: number): Trial {
  const { commands, pauses, snapshotAfter, contexts, committed } = trial;
  const rest = <Item>(items: readonly Item[]): Item[] => items.toSpliced(from, to - from);
  return {
    ...trial,
    commands: rest(commands),
    pauses: rest(pauses),
    snapshotAfter: rest(commands.slice(0, snapshotAfter)).length,
    ...(contexts && { contexts: { ...contexts, commands: rest(contexts.commands) } }),
    ...(committed && { committed: { ...committed, calls: rest(committed.calls) } }),
  };
}
