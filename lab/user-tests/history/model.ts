/** One call of a history, which is also one line of a file for `kontiki check-history`. */
export interface RecordedCall<Input = unknown, Output = unknown> {
  readonly input: Input;
  readonly output?: Output | undefined;
  /** When the call began, in any unit. Only the order of the times counts, and calls that share a time are concurrent. */
  readonly call: number | bigint;
  /** When the answer arrived. A call without one may have taken effect at any time after `call`, or never. */
  readonly return?: number | bigint | null | undefined;
}

/** A single copy of the system under test, which takes one call at a time. Its states and outputs must be plain data. */
export interface Model<State = unknown, Input = unknown, Output = unknown> {
  /** Returns the first state of each key. */
  init(): State;
  /**
   * Returns the next state and the output, and must not change `state`.
   *
   * @param observed - The recorded output, which the model may return if several are right. It is undefined for a call without an answer.
   */
  step(state: State, input: Input, observed: Output | undefined): readonly [State, Output | undefined];
  /** Calls with different keys must not affect each other. Each key is checked alone, which is much faster. */
  key?(input: Input): unknown;
}

/** A recorded call with its times replaced by their ranks, which are all different. */
export interface RankedCall {
  readonly source: RecordedCall;
  readonly called: number;
  /** Infinite for a call without an answer. */
  readonly returned: number;
}

/** The calls that cannot be linearized, in the order in which they began. */
export interface Contradiction {
  readonly calls: readonly RankedCall[];
  /** Further sentences for the reader. */
  readonly notes: readonly string[];
}

export type Verdict = 'linearizable' | 'undecided' | Contradiction;

export function hasReturned({ return: returned }: RecordedCall): boolean {
  return returned !== undefined && returned !== null;
}

/** Returns the calls in the order in which they began. At equal times, a call ranks before a return, so the two overlap. */
export function ranked(calls: readonly RecordedCall[]): RankedCall[] {
  const result = calls.map((source) => ({ source, called: 0, returned: Number.POSITIVE_INFINITY }));
  const events = [
    ...result.map((one) => ({ one, side: 'called' as const, at: one.source.call })),
    ...result
      .filter(({ source }) => hasReturned(source))
      .map((one) => ({ one, side: 'returned' as const, at: one.source.return ?? 0 })),
  ];
  // The sort is stable. Numbers and bigints can be compared, but not subtracted.
  events.sort((a, b) => Number(a.at > b.at) - Number(a.at < b.at));
  for (const [rank, { one, side }] of events.entries()) one[side] = rank;
  return result.sort((a, b) => a.called - b.called);
}
