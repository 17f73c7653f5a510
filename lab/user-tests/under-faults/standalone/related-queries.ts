import type * as fc from 'fast-check';

/** The number of commands, spread over the sequence, from which queries are derived. */
const SAMPLES = 20;

/**
 * Derives queries from commands, because a random query almost never names a key that was drawn from a large
 * range. A candidate is a command, one of its fields, or a drawn query with the command's fields of the same
 * names. It is kept only if the user's arbitrary could have generated it.
 */
export function relatedQueries(
  arbitrary: fc.Arbitrary<unknown>,
  { commands, queries }: { readonly commands: readonly unknown[]; readonly queries: readonly unknown[] },
): unknown[] {
  return Array.from({ length: SAMPLES }, (_, at) => {
    const command = commands[Math.round((at * (commands.length - 1)) / (SAMPLES - 1))];
    const query = queries[at % queries.length];
    return candidatesOf(command, query)
      .filter((candidate) => canGenerate(arbitrary, candidate))
      .slice(0, 2);
  }).flat();
}

function candidatesOf(command: unknown, query: unknown): unknown[] {
  if (!hasFields(command)) return [command];
  if (!hasFields(query)) return Object.values(command);
  return Object.keys(query)
    .filter((name) => name in command)
    .map((name) => Object.assign(Array.isArray(query) ? [] : {}, query, { [name]: command[name] }));
}

function hasFields(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !ArrayBuffer.isView(value);
}

/** The user's own filter or arbitrary may throw on a value that it did not generate. */
function canGenerate(arbitrary: fc.Arbitrary<unknown>, value: unknown): boolean {
  try {
    return arbitrary.canShrinkWithoutContext(value);
  } catch {
    return false;
  }
}
