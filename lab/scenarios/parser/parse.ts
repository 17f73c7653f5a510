import { printable } from '../../../src/platform/printable.ts';
import type { Contradiction } from '../../model/scenario/checks/partial-scenario.ts';
import { ScenarioError, type ScenarioProblem } from '../../model/scenario/problems.ts';
import type { Scenario, TimelineStep } from '../../model/scenario/scenario.ts';
import { type Path, type Position, readYaml, type YamlDocument } from '../../model/scenario/yaml-document.ts';
import { crossChecks } from './cross-checks.ts';
import {
  describeFound,
  explainIssue,
  type FlatIssue,
  flattenIssues,
  formatPath,
  valueAt,
} from './explain-issues.ts';
import { roundedMeasurement } from './measured-values.ts';
import { readPartially } from './read-partially.ts';
import { scenarioSchema } from './schema.ts';

const documents = new WeakMap<Scenario, unknown>();

/** Returns the value of the YAML document from which a scenario was read, with any overrides. A copy of a scenario has none. */
export function documentOf(scenario: Scenario): unknown {
  return documents.get(scenario);
}

/** Parses a scenario from YAML text. Messages and reports call its file `scenario`. */
export function parseScenario(text: string): Scenario;
/**
 * Parses a scenario from YAML, fills in all defaults, and sorts the timeline by time.
 *
 * @param source.text - The YAML text.
 * @param source.file - The file name to use in messages and reports. The file is not read.
 * @param source.charactersMax - The size limit of the text; raise it for generated scenarios. Default:
 *   262,144.
 * @throws ScenarioError listing every problem with its line, its column, what was found and what was
 *   expected.
 */
export function parseScenario(source: {
  readonly text: string;
  readonly file: string;
  readonly charactersMax?: number;
}): Scenario;
export function parseScenario(
  source: string | { readonly text: string; readonly file: string; readonly charactersMax?: number },
): Scenario {
  const {
    text,
    file = 'scenario',
    charactersMax,
  } = typeof source === 'string' ? { text: source } : { ...source };
  if (typeof text !== 'string')
    throw new TypeError(
      "parseScenario: expected YAML as a string, or { text, file }; read a file with 'utf8'",
    );
  const { document, problems } = readYaml(text, charactersMax);
  if (document === null) throw new ScenarioError(file, problems);
  return readScenario(document, problems, { file });
}

export interface ScenarioSource {
  readonly file: string;
  /** Whether the scenario will run a user's program, if the caller knows that. */
  readonly isForProgram?: boolean;
}

/** Like `parseScenario`, for a caller that knows whether the scenario will run a user's program. */
export function parseForRun({
  text,
  file,
  isForProgram,
}: Required<ScenarioSource> & { readonly text: string }): Scenario {
  const { document, problems } = readYaml(text);
  if (document === null) throw new ScenarioError(file, problems);
  return readScenario(document, problems, { file, isForProgram });
}

/**
 * Like `parseScenario`, but takes the document as a plain value instead of YAML text. As there are no real
 * positions, each timeline step's line is its 1-based position in the timeline.
 *
 * @throws ScenarioError as `parseScenario` does.
 */
export function scenarioOf(value: unknown, file: string): Scenario {
  const locate = ([, step]: Path): Position => ({ line: Number(step ?? 0) + 1, column: 1 });
  return readScenario({ value, locate, locateKey: locate }, [], { file });
}

/** @throws ScenarioError with the given problems, and those of the document's settings. */
export function readScenario(
  document: YamlDocument,
  problems: ScenarioProblem[],
  source: ScenarioSource,
): Scenario {
  const { file, isForProgram } = source;
  const checked = scenarioSchema.safeParse(document.value);
  const issues = checked.success ? [] : flattenIssues(checked.error.issues);
  const quoted = issues.filter((issue) => isQuotedNumber(document.value, issue));
  const numbers = quoted.map(({ path }) => ({ path, value: Number(valueAt(document.value, path)) }));
  if (numbers.length > 0) return readScenario(withValues(document, numbers), problems, source);
  const rounded = issues.flatMap(({ path }) => {
    const [found, value] = [
      valueAt(document.value, path),
      roundedMeasurement(path, valueAt(document.value, path)),
    ];
    return value === null ? [] : [{ path, value, change: `${found} to ${value}` }];
  });
  if (rounded.length > 0) {
    const scenario = readScenario(withValues(document, rounded), problems, source);
    return Object.assign(scenario, { rounded: [...new Set(rounded.map(({ change }) => change))] });
  }
  for (const issue of issues) problems.push(...explainIssue(document, issue));
  for (const contradiction of crossChecks({ ...readPartially(document.value, issues), isForProgram })) {
    problems.push(explainContradiction(document, contradiction));
  }
  if (!checked.success || problems.length > 0) throw new ScenarioError(file, problems);

  const { name, duration, timeline, ...rest } = checked.data;
  const scenario: Scenario = {
    ...rest,
    name: name ?? printable(nameOf(file)),
    file,
    durationMs: duration,
    timeline: timeline
      .flatMap(({ everyMs, times, ...item }, index): TimelineStep[] => {
        const { line } = document.locate(['timeline', index]);
        return Array.from({ length: times }, (_, at) => ({ ...item, atMs: item.atMs + at * everyMs, line }));
      })
      .sort((a, b) => a.atMs - b.atMs),
  };
  documents.set(scenario, document.value);
  return scenario;
}

/** Templates and environment variables often leave a number in quotes. */
function isQuotedNumber(root: unknown, { path, issue }: FlatIssue): boolean {
  const found = valueAt(root, path);
  const expectsNumber = issue.code === 'invalid_type' && issue.expected === 'number';
  return expectsNumber && typeof found === 'string' && /^\d+(\.\d+)?$/.test(found);
}

function withValues(
  document: YamlDocument,
  changes: readonly { readonly path: Path; readonly value: unknown }[],
): YamlDocument {
  const value = structuredClone(document.value);
  for (const change of changes)
    Reflect.set(Object(valueAt(value, change.path.slice(0, -1))), change.path.at(-1) ?? '', change.value);
  return { ...document, value };
}

function explainContradiction(document: YamlDocument, contradiction: Contradiction): ScenarioProblem {
  // Report a conflict between settings at the longest prefix of the setting's path that exists in the YAML
  // file. For example, the shorthand `partition: leader` has no `on` key to point to.
  const path = contradiction.path.filter(
    (_, at, all) => valueAt(document.value, all.slice(0, at + 1)) !== undefined,
  );
  return {
    ...document.locate(path),
    where: formatPath(path),
    found: describeFound(valueAt(document.value, path)),
    expected: contradiction.expected,
  };
}

function nameOf(file: string): string {
  const base = file.split(/[\\/]/).at(-1) ?? file;
  return base.replace(/\.(ya?ml)$/i, '') || 'scenario';
}
