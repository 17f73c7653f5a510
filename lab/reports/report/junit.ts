import type { RunResult } from '../../worlds/world/results/run-result.ts';
import { byScenario, labelledLines, omissionRemarks, type Remark, runRemarks } from './omissions.ts';
import { nameOf, rerunCommand } from './replay.ts';

export interface JunitSuite {
  readonly name: string;
  readonly cases: readonly JunitCase[];
}

export interface JunitCase {
  readonly name: string;
  readonly wallMs: number;
  /** Null if the case passed. */
  readonly failure: { readonly type: string; readonly message: string; readonly details: string } | null;
  /** The lines of the case's `system-out`. */
  readonly output?: readonly string[];
}

/**
 * Formats results as JUnit XML for CI servers, with a test suite per scenario file or variant, and a test case per seed. A
 * suite is named after its scenario, and also after its file if another file has a scenario of the same name.
 */
export function formatResultsJunit(results: readonly RunResult[]): string {
  const scenarios = byScenario(results);
  const names = scenarios.map(([first]) => nameOf(first));
  return formatJunit(
    scenarios.map((runs) => {
      const [scenario, file] = [nameOf(runs[0]), runs[0].file];
      // Not every CI server shows the output of a suite, so each case repeats what no run has exercised.
      const omitted = omissionRemarks(runs);
      return {
        name: names.indexOf(scenario) === names.lastIndexOf(scenario) ? scenario : `${scenario} (${file})`,
        cases: runs.map((run) => caseOf(run, omitted)),
      };
    }),
  );
}

function caseOf(run: RunResult, omitted: readonly Remark[]): JunitCase {
  const { violation, trace, seed, wallMs } = run;
  const failure = violation && {
    type: violation.checker,
    message: violation.message,
    details: [violation.message, ...trace, `To reproduce: ${rerunCommand(run)}`].join('\n'),
  };
  return { name: `seed ${seed}`, wallMs, failure, output: labelledLines([...omitted, ...runRemarks([run])]) };
}

/**
 * Formats test suites as JUnit XML. A case whose suite name and name are already taken gets a number, because
 * GitLab keeps only the first of such cases, and would hide the failure of a later one.
 */
export function formatJunit(suites: readonly JunitSuite[]): string {
  const taken = new Set<string>();
  const formatCase = (suite: string, one: JunitCase): string[] => {
    const namesWith = (suffix: string): string =>
      `classname="${escapeXml(suite)}" name="${escapeXml(one.name)}${suffix}"`;
    let names = namesWith('');
    for (let number = 2; taken.has(names); number += 1) names = namesWith(` (${number})`);
    taken.add(names);
    const head = `    <testcase ${names} time="${secondsOf([one])}"`;
    const children = childrenOf(one).map((child) => `      ${child}`);
    return children.length === 0 ? [`${head}/>`] : [`${head}>`, ...children, '    </testcase>'];
  };
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites ${totalsOf(suites.flatMap(({ cases }) => cases))}>`,
    ...suites.flatMap(({ name, cases }) => [
      `  <testsuite name="${escapeXml(name)}" ${totalsOf(cases)}>`,
      ...cases.flatMap((one) => formatCase(name, one)),
      '  </testsuite>',
    ]),
    '</testsuites>',
    '',
  ].join('\n');
}

function childrenOf({ failure, output = [] }: JunitCase): string[] {
  const children = output.length === 0 ? [] : [`<system-out>${escapeXml(output.join('\n'))}</system-out>`];
  if (failure === null) return children;
  const { type, message, details } = failure;
  return [
    `<failure type="${escapeXml(type)}" message="${escapeXml(message)}">${escapeXml(details)}</failure>`,
    ...children,
  ];
}

function totalsOf(cases: readonly JunitCase[]): string {
  const failures = cases.filter(({ failure }) => failure !== null).length;
  return `tests="${cases.length}" failures="${failures}" time="${secondsOf(cases)}"`;
}

function secondsOf(cases: readonly JunitCase[]): string {
  return (cases.reduce((sum, { wallMs }) => sum + wallMs, 0) / 1000).toFixed(3);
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
