import type { RunResult } from '../world/results/run-result.ts';
import { rerunCommand } from './replay.ts';

/** Formats results as JUnit XML for CI servers, with a test suite per scenario and a test case per seed. */
export function formatResultsJunit(results: readonly RunResult[]): string {
  const suites = new Map<string, RunResult[]>();
  for (const run of results) suites.set(run.file, [...(suites.get(run.file) ?? []), run]);
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites ${totalsOf(results)}>`,
    ...[...suites.values()].flatMap((runs) => [
      `  <testsuite name="${escapeXml(runs[0]?.scenario ?? '')}" ${totalsOf(runs)}>`,
      ...runs.flatMap(caseOf),
      '  </testsuite>',
    ]),
    '</testsuites>',
    '',
  ].join('\n');
}

function totalsOf(runs: readonly RunResult[]): string {
  const failures = runs.filter(({ violation }) => violation !== null).length;
  return `tests="${runs.length}" failures="${failures}" time="${secondsOf(runs)}"`;
}

function caseOf(run: RunResult): string[] {
  const { violation, trace, seed, scenario } = run;
  const head = `    <testcase classname="${escapeXml(scenario)}" name="seed ${seed}" time="${secondsOf([run])}"`;
  if (violation === null) return [`${head}/>`];
  const details = [violation.message, ...trace, `To reproduce: ${rerunCommand(run)}`].join('\n');
  return [
    `${head}>`,
    `      <failure type="${escapeXml(violation.checker)}" message="${escapeXml(violation.message)}">${escapeXml(details)}</failure>`,
    '    </testcase>',
  ];
}

function secondsOf(runs: readonly RunResult[]): string {
  return (runs.reduce((sum, { wallMs }) => sum + wallMs, 0) / 1000).toFixed(3);
}

const entities: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  '\n': '&#10;',
};

/** Escapes text for XML, and drops the characters that XML cannot represent. */
function escapeXml(text: string): string {
  return text
    .replace(/(?![\t\n\r])[\p{Cc}\p{Cs}\p{Noncharacter_Code_Point}]/gu, '')
    .replace(/[&<>"\n]/g, (found) => entities[found] ?? found);
}
