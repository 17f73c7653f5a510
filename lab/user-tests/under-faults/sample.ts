// Draws values from the user's arbitraries. `fc.sample` would not do: it is asynchronous, it obeys the user's global
// configuration, and it drops the context that shrinks a value.
import * as fc from 'fast-check';
import { xorshift128plus } from 'pure-rand/generator/xorshift128plus';
import { InvalidOptions } from '../../../src/common/errors.ts';
import { formatCount } from '../../../src/tooling/quantities.ts';
import { withTimeLimit } from './time-limit.ts';

/** One input may use this many random numbers, which take about a second. A filter that rejects every value would draw for ever. */
const NUMBERS_MAX = 10_000_000;
/** The filter of a constant draws no number, so only time shows its loop. Such a limit is costly, so only the first values have it. */
const [VALUE_MS_MAX, TIMED_VALUES] = [5000, 32];

/** The number of values that each arbitrary has made, up to `TIMED_VALUES`. */
const timedValues = new WeakMap<object, number>();

/** Returns the number that an input gets, given its range as text, the count of its earlier numbers from that range, and the random one. */
export type Steering = (range: string, occurrence: number, drawn: number) => number;

/** The random numbers of the user's arbitraries. */
export class Source extends fc.Random {
  /** Replaces numbers in the inputs of a definition's calls. */
  steering: Steering | null = null;
  #option = '';
  #count = 0;
  #occurrences: Map<string, number> | null = null;

  /** @throws InvalidOptions if the arbitrary does not come to an end. */
  draw<Value>(
    arbitrary: fc.Arbitrary<Value>,
    biasFactor: number | undefined,
    option = 'commands or queries',
  ): fc.Value<Value> {
    [this.#option, this.#count] = [option, 0];
    const timed = timedValues.get(arbitrary) ?? 0;
    if (timed === TIMED_VALUES) return arbitrary.generate(this, biasFactor);
    timedValues.set(arbitrary, timed + 1);
    return (
      withTimeLimit(VALUE_MS_MAX, () => arbitrary.generate(this, biasFactor)) ??
      this.#refuse(`in ${VALUE_MS_MAX / 1000} s`)
    );
  }

  /** Like `draw`, for the input of a definition's call. */
  drawInput(
    inputs: fc.Arbitrary<unknown>,
    biasFactor: number | undefined,
    option: string,
  ): fc.Value<unknown> {
    this.#occurrences = this.steering && new Map();
    const input = this.draw(inputs, biasFactor, option);
    this.#occurrences = null;
    return input;
  }

  override nextInt(min: number, max: number): number {
    this.#countNumber();
    const drawn = super.nextInt(min, max);
    if (this.#occurrences === null || this.steering === null || min === max) return drawn;
    const range = `${min} ${max}`;
    const occurrence = this.#occurrences.get(range) ?? 0;
    this.#occurrences.set(range, occurrence + 1);
    return this.steering(range, occurrence, drawn);
  }

  override nextBigInt(min: bigint, max: bigint): bigint {
    this.#countNumber();
    return super.nextBigInt(min, max);
  }

  #countNumber(): void {
    this.#count += 1;
    if (this.#count > NUMBERS_MAX) this.#refuse(`from ${formatCount(NUMBERS_MAX)} random numbers`);
  }

  #refuse(limit: string): never {
    throw new InvalidOptions([
      `${this.#option}: the arbitrary made no value ${limit}. Look for a filter that rejects every value`,
    ]);
  }
}

/** Yields independent generators. Each follows a jump, because the first numbers of similar seeds are similar. */
export function* sourcesOf(seed: number): Generator<Source, never> {
  const generator = xorshift128plus(seed);
  for (;;) {
    generator.jump();
    yield new Source(generator);
  }
}

/** As in the runs of a property, the bias toward small and extreme values weakens as more of them are drawn. */
export function sample<Value>(arbitrary: fc.Arbitrary<Value>, count: number, seed: number): Value[] {
  return sourcesOf(seed)
    .take(count)
    .map((source, at) => source.draw(arbitrary, 1 + String(at + 1).length).value)
    .toArray();
}
