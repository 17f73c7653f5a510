import type { MetricSample } from './catalogue.ts';

/**
 * Returns the samples of a metric with two labels, such as a command and its outcome.
 *
 * @param groups - The values of the first label, each with the numbers for the values of the second.
 */
export function samplesOf<First extends string, Second extends string>(
  first: First,
  second: Second,
  groups: Iterable<readonly [string, Readonly<Record<string, number>>]>,
): MetricSample<First | Second>[] {
  return [...groups].flatMap(([name, numbers]) =>
    Object.entries(numbers).map(([kind, value]) => ({
      labels: { [first]: name, [second]: kind } as Record<First | Second, string>,
      value,
    })),
  );
}
