// A comparison of a setting that the run ignores would show equal rows, from which a user would conclude that it does not matter.
import { parse } from 'yaml';
import type { Scenario } from '../../../../lab/model/scenario/scenario.ts';
import { features } from '../../../../lab/scenarios/features/list.ts';
import { notExpressed } from '../../../../lab/worlds/world/processes/unsupported-features.ts';

type Chosen = Readonly<Partial<Record<'app' | 'machine' | 'command' | 'world', string | undefined>>>;
/** Returns why a setting has no effect, or null if it has one. `path` includes the keys inside an overriding mapping. */
type Rule = (path: string, value: string, scenario: Scenario) => string | null;

const ignoring =
  (paths: RegExp, why: string): Rule =>
  (path) =>
    paths.test(path) ? why : null;

const OF_SUBJECTS = ignoring(/^workload\b/, 'your own code supplies the load');
const OF_PROGRAMS = [
  OF_SUBJECTS,
  ignoring(/^cluster\.(?!replicas$)/, "the program's own options apply"),
  ignoring(/^network\.(tcp|regions)\b/, 'a program does not have that setting'),
];
const OF_MACHINES = [
  OF_SUBJECTS,
  ignoring(
    /^(cluster\.(groups|hooks|persistence|slices|deletes-logs|options\.(client|reconnect))|network\.regions)\b/,
    "it applies only to the lab's own workload",
  ),
];
const OF_REAL_TCP: Rule = (path, value) =>
  /\.duplicate$/.test(path) || (/\.loss$/.test(path) && ![0, 100].includes(Number.parseFloat(value)))
    ? 'TCP hides duplicates, and any loss below 100%'
    : null;
const OF_PROCESSES: Rule[] = [
  OF_REAL_TCP,
  ignoring(/^expect\.events-at-most$/, 'only the simulator has events'),
  ignoring(/^cluster\.(hooks|deletes-logs)\b/, 'only the simulator has that setting'),
  // Such a phrase names the setting that it is about.
  (path, _value, scenario) =>
    notExpressed(scenario, features).find((phrase) =>
      `${path}.`.startsWith(`${/`(.*?)`/.exec(phrase)?.[1]}.`),
    ) ?? null,
];

/** Returns an error message for each overridden setting that the chosen subject or world would ignore. */
export function findIgnoredSettings(scenario: Scenario, chosen: Chosen): string[] {
  const [option, rules] = rulesOf(chosen);
  return Object.entries(scenario.variant ?? {}).flatMap(([path, text]) => {
    const [why] = leavesOf(path, parse(text)).flatMap(([leaf, value]) =>
      rules.flatMap((rule) => rule(leaf, value, scenario) ?? []),
    );
    return why === undefined ? [] : `--set ${path}: this has no effect with ${option} (${why})`;
  });
}

function rulesOf({ app, machine, command, world }: Chosen): [option: string, rules: readonly Rule[]] {
  if (app !== undefined) return ['--app', OF_PROGRAMS];
  if (command !== undefined) return ['--command', [...OF_PROGRAMS, OF_REAL_TCP]];
  if (machine !== undefined) return ['--machine', OF_MACHINES];
  return world === 'processes' ? ['real processes', OF_PROCESSES] : ['', []];
}

function leavesOf(path: string, value: unknown): [path: string, value: string][] {
  const entries = typeof value === 'object' && value !== null ? Object.entries(value) : [];
  return entries.length === 0
    ? [[path, String(value)]]
    : entries.flatMap(([key, one]) => leavesOf(`${path}.${key}`, one));
}
