// Remembers what fast-check has drawn for each call of a definition, for the fingerprint of a replay string. The call itself
// does not show that: its schema may have added a random default, or its input may be a function of the tables.
import * as fc from 'fast-check';
import { Source } from '../sample.ts';

const inputsOfCalls = new WeakMap<object, unknown>();
/** The context in which fast-check has generated each function. */
const contexts = new WeakMap<object, unknown>();

/** @param others - The further drawn values that depend on the options. */
export function noteDrawnInput(call: object, name: string, input: unknown, others: readonly unknown[]): void {
  inputsOfCalls.set(call, [name, input, ...others]);
}

/** Returns the drawn values of a command or query. Those of a hand-written state machine are returned as they are. */
export function drawnValuesOf(call: unknown): unknown {
  const noted = inputsOfCalls.get(call as object) as [string, ...unknown[]] | undefined;
  if (noted === undefined) return call;
  const [name, input, ...others] = noted;
  return [name, valuesBehind(input, contexts.get(input as object)), ...others];
}

/** Generates and shrinks exactly as another arbitrary does, and notes the context of each function that it yields. */
export class NotedInputs extends fc.Arbitrary<unknown> {
  readonly #inputs: fc.Arbitrary<unknown>;
  readonly #option: string;

  constructor(inputs: fc.Arbitrary<unknown>, option: string) {
    super();
    this.#option = option;
    this.#inputs = inputs;
  }

  generate(random: fc.Random, biasFactor: number | undefined): fc.Value<unknown> {
    return noted(
      random instanceof Source
        ? random.drawInput(this.#inputs, biasFactor, this.#option)
        : this.#inputs.generate(random, biasFactor),
    );
  }

  canShrinkWithoutContext(value: unknown): value is unknown {
    return this.#inputs.canShrinkWithoutContext(value);
  }

  shrink(value: unknown, context: unknown): IteratorObject<fc.Value<unknown>> {
    return this.#inputs.shrink(value, context).map(noted);
  }
}

function noted(drawn: fc.Value<unknown>): fc.Value<unknown> {
  if (typeof drawn.value_ === 'function') contexts.set(drawn.value_, drawn.context);
  return drawn;
}

/**
 * Replaces a function with the values from which it was made, such as the `n` of `fc.nat().map((n) => (db) => ...)`. Its
 * source text would not do, because a formatter or a coverage tool changes that.
 *
 * fast-check keeps those values in its context for shrinking, whose form it does not document. An unknown form gives no values,
 * so it can hide a change but never invent one.
 */
function valuesBehind(value: unknown, context: unknown): unknown {
  if (typeof value !== 'function') return value;
  // The context of `constantFrom` is the position of its choice.
  if (typeof context !== 'object' || context === null) return context ?? null;
  const { originalValue, originalContext, chainedContext, selectedIndex } = context as Record<
    string,
    unknown
  >;
  if (selectedIndex !== undefined) return [selectedIndex, valuesBehind(value, originalContext)];
  const source = valuesBehind(originalValue, originalContext);
  return 'chainedContext' in context ? [source, valuesBehind(value, chainedContext)] : source;
}
