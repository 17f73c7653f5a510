import { printable } from '../../../../src/platform/printable.ts';
import { formatDuration } from '../../../../src/tooling/durations.ts';
import { packageVersion } from '../../../../src/tooling/package.ts';
import { formatCounted } from '../../../../src/tooling/quantities.ts';
import { linkConditionsOf } from '../../../model/scenario/link-conditions.ts';
import type { LinkSpec, Scenario } from '../../../model/scenario/scenario.ts';
import { inlineYaml } from '../../../model/scenario/yaml-document.ts';
import { documentOf } from '../../../scenarios/parser/parse.ts';
import type { RunResult } from '../../../worlds/world/results/run-result.ts';
import { differencesOf } from '../comparison/differences.ts';
import type { ComparedRuns } from '../comparison/figures.ts';
import { nameOf, settingsOf } from '../replay.ts';
import { element, escapeHtml } from './markup.ts';

/** A scenario with more steps than this has the rest counted. */
const FAULTS_SHOWN = 12;
/** Two unrelated files can differ in hundreds of settings, of which the rest are counted. */
const DIFFERENCES_SHOWN = 20;

/** Returns the title of a comparison: its scenarios, and the settings that differ between its rows. */
export function comparisonTitle(rows: readonly ComparedRuns[]): string {
  const firsts = rows.flatMap(({ results }) => results.slice(0, 1));
  const names = [...new Set(firsts.map(({ scenario }) => scenario))].join(', ');
  const varied = Object.keys(firsts[0]?.variant ?? {}).filter((path) =>
    firsts.some(({ variant }) => variant?.[path] !== firsts[0]?.variant?.[path]),
  );
  const seeds = formatCounted(rows[0]?.results.length ?? 0, 'seed');
  return varied.length === 0
    ? `${names} with ${seeds}`
    : `${names}: a comparison of ${varied.join(' and ')}, with ${seeds}`;
}

/** Describes what was run, for a reader who has only this page. A line that differs between the rows names its rows. */
export function setupMarkup(rows: readonly ComparedRuns[], command: string | null): string {
  const described = rows.flatMap(({ scenario, results: [first] }) =>
    scenario && first ? [{ first, setup: setupOf(scenario, first) }] : [],
  );
  const all = described.map(({ first }) => first);
  const terms = [...new Set(described.flatMap(({ setup }) => Object.keys(setup)))].flatMap((term) => {
    const lines = [...new Set(described.flatMap(({ setup }) => setup[term] ?? []))].map((line) => {
      const having = described.filter(({ setup }) => setup[term]?.includes(line));
      return having.length === described.length
        ? line
        : `${line} (${describeRows(
            having.map(({ first }) => first),
            all,
          )})`;
    });
    return termMarkup(term, lines.map(escapeHtml));
  });
  return element(
    'dl',
    { class: 'setup' },
    ...termMarkup('Command', command === null ? [] : [element('code', {}, escapeHtml(command))]),
    ...termMarkup('Version', [escapeHtml(`Kontiki ${packageVersion()}`)]),
    ...terms,
    ...termMarkup('Differences from the first row', differenceLines(rows).map(escapeHtml)),
  );
}

function termMarkup(term: string, definitions: readonly string[]): string[] {
  return definitions.length === 0
    ? []
    : [element('dt', {}, term), ...definitions.map((one) => element('dd', {}, one))];
}

function differenceLines(rows: readonly ComparedRuns[]): string[] {
  const first = rows[0]?.scenario;
  return rows.flatMap(({ scenario }, at) => {
    if (at === 0 || first === undefined || scenario === undefined) return [];
    const differences = differencesOf(scenario, first);
    const more = differences.length - DIFFERENCES_SHOWN;
    const shown = [...differences.slice(0, DIFFERENCES_SHOWN), ...(more > 0 ? [`and ${more} more`] : [])];
    return [`row ${at + 1}: ${shown.join('; ') || 'none'}`];
  });
}

/** Names some of the rows by a setting that only they have, or else one by one. */
function describeRows(some: readonly RunResult[], all: readonly RunResult[]): string {
  const isTheirs = (setting: string): boolean =>
    all.every((run) => settingsOf(run).includes(setting) === some.includes(run));
  const setting = some.flatMap(settingsOf).find(isTheirs);
  return setting === undefined ? `in ${some.map(nameOf).join(', ')}` : `with ${setting}`;
}

function setupOf(scenario: Scenario, first: RunResult): Record<string, string[]> {
  const { description, cluster, network, durationMs } = scenario;
  const where = first.world === 'processes' ? 'on real processes' : 'in the simulator';
  const { latency, lossPerMille, duplicatePerMille, bytesPerSecond = null } = network;
  const baseline = {
    latency,
    lossPerMille: lossPerMille || null,
    duplicatePerMille: duplicatePerMille || null,
    bytesPerSecond,
  };
  return {
    Scenario: description === '' ? [] : [printable(description)],
    Cluster: [
      `${formatCounted(cluster.replicas, 'replica')} ${where}, under load for ${formatDuration(durationMs)}`,
    ],
    Network: [
      ...(network.links ?? []).map(describeLink),
      `${network.links ? 'all other links' : 'all links'}: ${textOf(baseline)}`,
    ],
    Faults: faultsOf(scenario),
  };
}

function describeLink({ on, from, direction, ...conditions }: LinkSpec): string {
  const arrow = direction === undefined ? 'and' : direction === 'outgoing' ? 'to' : 'from';
  return `${on.join(', ')} ${arrow} ${from?.join(', ') ?? 'all others'}: ${textOf(conditions)}`;
}

function textOf(conditions: Omit<LinkSpec, 'on' | 'from'>): string {
  return linkConditionsOf(conditions)
    .map(({ text }) => text)
    .join(', ');
}

/** Lists the steps as they were written. A run's own faults depend on its seed, and end with it at a violation. */
function faultsOf(scenario: Scenario): string[] {
  const steps: readonly Record<string, unknown>[] = Object(documentOf(scenario)).timeline ?? [];
  const lines = steps.slice(0, FAULTS_SHOWN).map(({ at, for: lasting, ...fault }) => {
    const settings = Object.entries(fault).map(([key, value]) => `${key}: ${inlineYaml(value)}`);
    return `at ${at}${lasting === undefined ? '' : ` for ${lasting}`}, ${settings.join(', ')}`;
  });
  if (steps.length > FAULTS_SHOWN) lines.push(`and ${steps.length - FAULTS_SHOWN} more`);
  return scenario.timeline.length === 0 ? ['none'] : lines;
}
