// Draws values from the user's arbitraries. `fc.sample` would not do: it is asynchronous, it obeys the user's global
// configuration, and it drops the context that shrinks a value.
import * as fc from 'fast-check';
import { xorshift128plus } from 'pure-rand/generator/xorshift128plus';

/** Yields independent generators. Each follows a jump, because the first numbers of similar seeds are similar. */
export function* sourcesOf(seed: number): Generator<fc.Random, never> {
  const generator = xorshift128plus(seed);
  for (;;) {
    generator.jump();
    yield new fc.Random(generator);
  }
}

/** As in the runs of a property, the bias toward small and extreme values weakens as more of them are drawn. */
export function sample<Value>(arbitrary: fc.Arbitrary<Value>, count: number, seed: number): Value[] {
  return sourcesOf(seed)
    .take(count)
    .map((source, at) => arbitrary.generate(source, 1 + String(at + 1).length).value)
    .toArray();
}
