import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { INTERNAL_SETTINGS, scenarioReference } from '../../cli/lab/scenarios/schema.ts';
import { nodeEnvironment } from '../../cli/node-environment.ts';
import { connectionParameters } from '../../cli/operate/cluster/connection.ts';
import { defineProgram } from '../../cli/program.ts';
import { type MetricDefinition, metricCatalogue } from '../../src/metrics/catalogue.ts';
import { coordinatorMetricCatalogue } from '../../src/metrics/coordinator-metrics.ts';
import { serviceMetricCatalogue } from '../../src/metrics/service-metrics.ts';
import { packageFolder } from '../../src/tooling/package.ts';

const MARKER = '<!-- `npm run reference` generates the rest of this page. -->\n';

/** The options that many commands for a running cluster share, beside those of the connection. */
const SHARED_OPTIONS = ['--service', '--concurrency <n>', '--allow-unrelated-hosts'];

/** Returns the text that each generated page must have, by its path in the package. */
export function referencePages(): [path: string, text: string][] {
  const [forUsers, forContributors] = scenarioReference().split(`## ${INTERNAL_SETTINGS}`);
  const pointer =
    '`kontiki schema --markdown` also prints the settings and faults that only test Kontiki itself.\n';
  return [
    ['docs/reference/scenario-settings.md', `${forUsers}${pointer}`],
    ['docs/internals/lab-settings.md', `# ${INTERNAL_SETTINGS}${forContributors}`],
    withGeneratedEnd('docs/reference/metrics.md', metricTable()),
    withGeneratedEnd('docs/reference/commands.md', commandSections()),
  ];
}

function withGeneratedEnd(path: string, lines: readonly string[]): [string, string] {
  const [handWritten] = readFileSync(join(packageFolder, path), 'utf8').split(MARKER);
  return [path, `${handWritten}${MARKER}\n${lines.join('\n').trimEnd()}\n`];
}

function metricTable(): string[] {
  const metrics = { ...metricCatalogue, ...coordinatorMetricCatalogue, ...serviceMetricCatalogue };
  const rows = Object.entries<MetricDefinition>(metrics).map(([name, metric]) => {
    const { kind, labels, help, sometimes } = metric;
    const series = labels === undefined ? name : `${name}{${labels.join(',')}}`;
    return `| \`${series}\` | ${kind} | ${help}${sometimes ? ' May be null.' : ''} |`;
  });
  return ['## All metrics', '', '| Name and labels | Kind | Meaning |', '|---|---|---|', ...rows];
}

function commandSections(): string[] {
  const neverCalled = (): never => {
    throw new Error('the reference runs no command');
  };
  const { commands } = defineProgram(nodeEnvironment(), neverCalled, neverCalled, neverCalled);
  return [...new Set(commands.map((command) => command.helpGroup()))].flatMap((group) => [
    `## ${group.replace(/:$/, '')}`,
    '',
    '| Command | Purpose |',
    '|---|---|',
    ...commands.filter((command) => command.helpGroup() === group).flatMap((command) => itemsOf(command)),
    '',
  ]);
}

/** Lists a command, or else its subcommands. The hand-written part of the page has the shared options. */
function itemsOf(command: Command, words = command.name()): string[] {
  if (command.commands.length > 0)
    return command.commands.flatMap((child) => itemsOf(child, `${words} ${child.name()}`));
  const operands = command.registeredArguments.map((argument) => {
    const operand = `${argument.name()}${argument.variadic ? '...' : ''}`;
    return argument.required ? `<${operand}>` : `[${operand}]`;
  });
  const connects = command.options.some(({ long }) => long === '--endpoints');
  const options = command.options
    .filter(({ flags }) => !(connects && (flags in connectionParameters || SHARED_OPTIONS.includes(flags))))
    .map(({ flags, mandatory }) => (mandatory ? flags : `[${flags}]`));
  const usage = [words, ...operands, ...options].join(' ');
  return [`| \`${usage}\` | ${command.description()} |`];
}
