import { isDeepStrictEqual } from 'node:util';
import { printable } from '../../../../src/platform/printable.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { inlineYaml, type Path } from '../../../model/scenario/yaml-document.ts';
import { valueAt } from '../../../scenarios/parser/explain-issues.ts';
import { scenarioJsonSchema } from '../../../scenarios/parser/json-schema.ts';
import { documentOf } from '../../../scenarios/parser/parse.ts';
import { scenarioSchema } from '../../../scenarios/parser/schema.ts';

/**
 * Returns the settings in which a scenario differs from the first of a comparison, such as `cluster.replicas is 5 instead of 3`.
 * Variants of one file differ in their `--set` options. Other files are compared by the meaning of their settings, which are
 * shown as they were written.
 */
export function differencesOf(scenario: Scenario, first: Scenario): string[] {
  const differences =
    scenario.file === first.file
      ? differencesOfVariants(scenario, first)
      : differencesOfFiles(documentOf(scenario), documentOf(first));
  return differences.map(([path, own, firsts]) => printable(`${path} is ${own} instead of ${firsts}`));
}

type Difference = readonly [path: string, own: string, firsts: string];

function differencesOfVariants({ variant: own }: Scenario, { variant: firsts }: Scenario): Difference[] {
  return Object.keys({ ...own, ...firsts })
    .filter((path) => own?.[path] !== firsts?.[path])
    .map((path) => [path, own?.[path] ?? 'as written', firsts?.[path] ?? 'as written']);
}

function differencesOfFiles(own: unknown, first: unknown): Difference[] {
  const meaning = meaningOf(own);
  const schema: unknown = JSON.parse(scenarioJsonSchema());
  const textAt = (document: unknown, path: Path): string => {
    const inSchema = [...path.flatMap((key) => ['properties', key]), 'default'];
    const value = valueAt(document, path) ?? valueAt(schema, inSchema);
    return value === undefined ? 'not set' : inlineYaml(value);
  };
  const differencesAt = (path: Path): Difference[] => {
    const values = [valueAt(own, path), valueAt(first, path)];
    if (isDeepStrictEqual(values[0], values[1])) return [];
    // A default that is written out, another unit or a shorthand can take the other value's place without any effect.
    if (isDeepStrictEqual(meaningOf(withValue(own, path, values[1])), meaning)) return [];
    const keys = keysToCompare(path, values);
    return keys.length === 0
      ? [[path.join('.'), textAt(own, path), textAt(first, path)]]
      : keys.flatMap((key) => differencesAt([...path, key]));
  };
  return differencesAt([]);
}

/** Returns the keys of two mappings or the positions in two timelines. It returns none for values that are shown whole. */
function keysToCompare(path: Path, values: readonly unknown[]): Path {
  const isInTimeline = path[0] === 'timeline';
  if (isInTimeline && path.length === 1)
    return [...Array(Math.max(...values.map((steps) => Object.keys(steps ?? []).length))).keys()];
  const hasKeys = (value: unknown): boolean =>
    value == null ? !isInTimeline : typeof value === 'object' && !Array.isArray(value);
  return values.every(hasKeys) ? Object.keys(Object.assign({}, ...values)) : [];
}

/** Returns the parsed settings that affect a run, or null if the document is invalid. */
function meaningOf(document: unknown): object | null {
  const { data } = scenarioSchema.safeParse(document);
  if (data === undefined) return null;
  return { ...data, name: '', description: '', timeline: data.timeline.toSorted((a, b) => a.atMs - b.atMs) };
}

function withValue(parent: unknown, [key, ...rest]: Path, value: unknown): unknown {
  if (key === undefined) return value;
  const copy: object = Array.isArray(parent) ? [...parent] : { ...Object(parent) };
  const child = withValue(valueAt(parent, [key]), rest, value);
  if (child === undefined) Reflect.deleteProperty(copy, key);
  else Reflect.set(copy, key, child);
  return copy;
}
