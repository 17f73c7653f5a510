import type { z } from 'zod';
import { spellingHint } from '../../../src/common/did-you-mean.ts';
import type { ScenarioProblem } from '../../model/scenario/problems.ts';
import type { Path, YamlDocument } from '../../model/scenario/yaml-document.ts';
import { adviceOnKey, adviceOnValue } from './other-words.ts';

/**
 * A zod validation issue with its full path from the root of the scenario. Issues that zod nests inside a
 * union's issue are lifted out to this form.
 */
export interface FlatIssue {
  readonly path: Path;
  readonly issue: z.core.$ZodIssue;
}

/**
 * Flattens nested zod validation issues into a list. If a value matches no branch of a union, returns the
 * issues of the branch that the scenario's author evidently meant, judging by the value's type.
 */
export function flattenIssues(issues: readonly z.core.$ZodIssue[], above: Path = []): FlatIssue[] {
  return issues.flatMap((issue) => {
    const path = [...above, ...issue.path];
    const branch = issue.code === 'invalid_union' ? intendedBranch(issue.errors) : null;
    return branch ? flattenIssues(branch, path) : [{ path, issue }];
  });
}

/**
 * Converts a zod issue into validation problems that refer to the keys, values and positions in the YAML
 * file.
 */
export function explainIssue(document: YamlDocument, { path, issue }: FlatIssue): ScenarioProblem[] {
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map((key) => ({
      ...document.locateKey([...path, key]),
      where: formatPath(path),
      found: `the unknown key ${JSON.stringify(clip(key))}`,
      expected:
        adviceOnKey(path, key, valueAt(document.value, [...path, key])) ?? suggest(issue.message, key),
    }));
  }
  const value = valueAt(document.value, path);
  return [
    {
      ...document.locate(path),
      where: formatPath(path),
      found: describeFound(value),
      expected: expectationOf({ path, issue }, value),
    },
  ];
}

function expectationOf({ path, issue }: FlatIssue, value: unknown): string {
  if (issue.code === 'invalid_type' && issue.expected === 'object')
    return `a mapping with any of the keys ${issue.message.replace('one of ', '')}`;
  if (value !== undefined) return adviceOnValue(path, value) ?? suggest(issue.message, value);
  const advice = adviceOnKey(path.slice(0, -1), String(path.at(-1)));
  return advice === null ? issue.message : `${issue.message}; add ${advice}`;
}

/** `['timeline', 2, 'partition']` -> `timeline[2].partition`. */
export function formatPath(path: Path): string {
  return path
    .map((part) => (typeof part === 'number' ? `[${part}]` : `.${String(part)}`))
    .join('')
    .replace(/^\./, '');
}

/** Describes a value briefly, for the "found ..." part of an error message. */
export function describeFound(value: unknown): string {
  if (value === undefined || value === null) return 'nothing';
  if (Array.isArray(value)) {
    if (value.length === 0) return 'an empty list';
    const flat = value.every((item) => typeof item !== 'object' || item === null);
    return flat ? clip(`[${value.join(', ')}]`) : `a list of ${value.length}`;
  }
  if (typeof value === 'object') {
    const keys = Object.keys(value);
    if (keys.length === 0) return 'an empty mapping';
    return `a mapping with ${clip(keys.slice(0, 6).join(', '))}${keys.length > 6 ? ', ...' : ''}`;
  }
  return typeof value === 'string' ? JSON.stringify(clip(value)) : clip(String(value));
}

/**
 * Returns the issues of the only union branch whose type matches the value, or null. For example, `{on: ...}`
 * is intended as a mapping even if its contents are invalid.
 */
function intendedBranch(branches: readonly z.core.$ZodIssue[][]): readonly z.core.$ZodIssue[] | null {
  const intended = branches.filter((issues) => !issues.some(isWrongType));
  return intended.length === 1 ? (intended[0] ?? null) : null;
}

function isWrongType(issue: z.core.$ZodIssue): boolean {
  if (issue.path.length > 0) return false;
  if (issue.code === 'invalid_type') return true;
  return issue.code === 'invalid_union' && issue.errors.every((issues) => issues.some(isWrongType));
}

function suggest(expected: string, found: unknown): string {
  if (!expected.startsWith('one of ') || typeof found !== 'string') return expected;
  return expected + spellingHint(found, expected.slice('one of '.length).split(', '));
}

/** Returns the value at `path`, or undefined if the path does not exist. */
export function valueAt(value: unknown, path: Path): unknown {
  let at: unknown = value;
  for (const part of path) {
    if (typeof at !== 'object' || at === null || !Object.hasOwn(at, part)) return undefined;
    at = Reflect.get(at, part);
  }
  return at;
}

function clip(text: string): string {
  return text.length <= 40 ? text : `${text.slice(0, 37)}...`;
}
