import { printable } from '../../../src/platform/printable.ts';
import { formatProblem, ScenarioError, type ScenarioProblem } from '../../model/scenario/problems.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';
import { readYaml, type YamlDocument } from '../../model/scenario/yaml-document.ts';
import { listsWithout, machinesIn } from './absent-machines.ts';
import { formatPath } from './explain-issues.ts';
import { readScenario, type ScenarioSource } from './parse.ts';

/** One value for one setting of a scenario file. */
export interface Override {
  /** The keys and the positions in lists that lead to the setting. */
  readonly path: readonly (string | number)[];
  readonly value: unknown;
  /** The value as YAML. */
  readonly text: string;
}

type Variant = readonly Override[];

/**
 * Parses a scenario once for each variant, as if the file had those values written in. If any variant is invalid, appends
 * the messages to `problems`, each with the overrides that cause it, and returns no scenario.
 *
 * @throws ScenarioError if the text is not YAML.
 */
export function parseVariants(
  source: ScenarioSource & { readonly text: string },
  variants: readonly Variant[],
  problems: string[],
): Scenario[] {
  const { document, problems: ofText } = readYaml(source.text);
  if (document === null || ofText.length > 0) throw new ScenarioError(source.file, ofText);
  const failing = new Map<string, Variant[]>();
  const anyMachines = new Set(
    variants.flatMap((variant) => machinesIn(withOverrides(document, variant).value)),
  );
  const scenarios = variants.flatMap((variant) => {
    const { value } = withOverrides(document, variant);
    const own = machinesIn(value);
    const absent = [...anyMachines].filter((id) => !own.includes(id));
    // As overrides, the shorter lists appear in the results, and in the command that repeats one variant.
    const found = parseVariant(document, variant, source, listsWithout(value, absent));
    if (!Array.isArray(found)) return [found];
    for (const message of found) failing.set(message, [...(failing.get(message) ?? []), variant]);
    return [];
  });
  if (failing.size === 0) return scenarios;
  const ofFile = parseVariant(document, [], source);
  for (const [message, some] of failing) {
    const needsNoCause = message.startsWith('--set') || (Array.isArray(ofFile) && ofFile.includes(message));
    problems.push(needsNoCause ? message : `${message}, with ${describeCause(some, variants)}`);
  }
  return [];
}

/** Whether one path is the other, or leads through it. */
export function overlap(one: Override['path'], other: Override['path']): boolean {
  return one.every((part, at) => at >= other.length || part === other[at]);
}

export const describeOverride = ({ path, text }: Override): string => `--set ${path.join('.')}=${text}`;

/**
 * Returns the scenario, or the messages of its problems.
 *
 * @param implied - Further overrides, which a message must not blame, because the user has not typed them.
 */
function parseVariant(
  document: YamlDocument,
  typed: Variant,
  source: ScenarioSource,
  implied: Variant = [],
): Scenario | string[] {
  const variant = [...typed, ...implied];
  const { value, misplaced } = withOverrides(document, variant);
  if (misplaced.length > 0)
    return misplaced.map(({ path, why }) => `--set ${path.join('.')}: ${printable(source.file)} ${why}`);
  try {
    const settings = variant.map(({ path, text }) => [path.join('.'), text]);
    return Object.assign(readScenario({ ...document, value }, [], source), {
      variant: Object.fromEntries(settings),
    });
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
    return error.problems.map((problem) => describeProblem(problem, typed, source.file));
  }
}

/** Returns a copy of the document's value with the overrides, and those that have no place in it. */
function withOverrides(
  document: YamlDocument,
  variant: Variant,
): { value: unknown; misplaced: { path: Override['path']; why: string }[] } {
  const value = structuredClone(document.value);
  const misplaced = variant.flatMap((override) => {
    const why = write(value, override);
    return why === null ? [] : [{ path: override.path, why }];
  });
  return { value, misplaced };
}

/** Writes a value into a document, and creates the mappings on its way. Returns why that is impossible, or null. */
function write(root: unknown, { path, value }: Override): string | null {
  let parent = root;
  for (const [at, part] of path.entries()) {
    const why = whyNoPlace(parent, part);
    if (why !== null) return `has ${at === 0 ? 'a document' : `a \`${path.slice(0, at).join('.')}\``} ${why}`;
    const written = Object.hasOwn(parent as object, part) ? Reflect.get(parent as object, part) : undefined;
    const child = at === path.length - 1 ? structuredClone(value) : containerAt(path, at, written);
    // An assignment to `__proto__` would change the prototype, instead of adding a key that the schema refuses.
    Object.defineProperty(parent, part, {
      value: child,
      enumerable: true,
      writable: true,
      configurable: true,
    });
    parent = child;
  }
  return null;
}

/** Returns the list or mapping that a path enters after its part `at`, given what the file has there. */
function containerAt(path: Override['path'], at: number, written: unknown): unknown {
  const isList = typeof path[at + 1] === 'number';
  if (written === undefined || written === null) return isList ? [] : {};
  // A step's `crash: leader` is short for `crash: {on: leader}`.
  const isShorthand = path[0] === 'timeline' && at === 2 && !isList && !isMapping(written);
  return isShorthand ? { on: written } : written;
}

function whyNoPlace(parent: unknown, part: string | number): string | null {
  if (!Array.isArray(parent)) return isMapping(parent) ? null : 'that is a single value, without settings';
  if (typeof part === 'number' && part < parent.length) return null;
  return parent.length === 0 ? 'without items' : `whose items have the numbers 0 to ${parent.length - 1}`;
}

const isMapping = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** A problem in an overridden value has no position in the file. */
function describeProblem(problem: ScenarioProblem, variant: Variant, file: string): string {
  const { where, found, expected } = problem;
  const culprit = variant.find(({ path }) => {
    const isInValue = `${where}.`
      .replaceAll('[', '.[')
      .startsWith(`${formatPath(path).replaceAll('[', '.[')}.`);
    const hasUnknownKey = path.some(
      (part, at) => formatPath(path.slice(0, at)) === where && found === `the unknown key "${part}"`,
    );
    return isInValue || hasUnknownKey;
  });
  if (culprit === undefined) return formatProblem(file, problem);
  const option =
    found.startsWith('the unknown key') && formatPath(culprit.path).length > where.length
      ? `--set ${culprit.path.join('.')}`
      : describeOverride(culprit);
  return `${option}: found ${found}, expected ${expected}`;
}

/** Names the overrides that all failing variants share, and that some valid variant lacks. */
function describeCause(failing: readonly Variant[], all: readonly Variant[]): string {
  const [first = []] = failing;
  const shared = first.filter((override) => failing.every((variant) => variant.includes(override)));
  const varied = shared.filter((override) => !all.every((variant) => variant.includes(override)));
  const cause = [varied, shared].find(({ length }) => length > 0) ?? first;
  return cause.map(describeOverride).join(' ');
}
