import { formatDuration } from '../../../src/tooling/durations.ts';
import { formatCount, formatCounted, formatMoment, formatWall } from '../../../src/tooling/quantities.ts';
import { TIMEOUT_ADVICE } from '../../worlds/workload/plain-clients.ts';
import type { Injection, RunResult } from '../../worlds/world/results/run-result.ts';
import { type Remark, runRemarks } from './omissions.ts';
import { nameOf, rerunCommand } from './replay.ts';
import type { Style } from './style.ts';

/**
 * The maximum number of lines in a list, such as the faults or leaders, in the printed result of a run. The
 * middle of a longer list is replaced by a count of the omitted lines.
 */
const LINES_MAX = 24;

/**
 * Formats the result of one run for the terminal: whether it passed, and its details. Ends with a newline.
 */
export function formatVerdict(result: RunResult, style: Style): string {
  return [
    `${titleOf([result], style)}  ${style.strong(nameOf(result))}  seed ${result.seed}`,
    ...formatViolation(result, style),
    ...(result.shown === null ? [] : row('demonstrated', [result.shown], style)),
    ...row(
      'injected',
      result.injections.length === 0 ? ['nothing'] : injectionLines(result.injections),
      style,
    ),
    ...row(
      'had no effect',
      injectionLines(
        (result.withoutEffect ?? []).map((one) => ({ ...one, what: `${one.what}, but ${one.why}` })),
      ),
      style,
    ),
    ...row('leaders', leaderLines(result.leaders), style),
    ...row(operationsName(result), [operationsLine(result.operations)], style),
    ...row(
      'could not commit',
      result.longestCommitStallMs === undefined
        ? []
        : [`${formatMoment(result.longestCommitStallMs)} at most`],
      style,
    ),
    ...row(
      'longest unavailable',
      [
        `${formatMoment(result.longestUnavailableMs)} for ${result.probes ? "the lab's probes" : 'clients, including their timeouts'}`,
        ...timeoutLines([result]),
      ],
      style,
    ),
    ...row('checkers', [checkersLine(result)], style),
    ...row('not checked', namesInLines(result.notChecked ?? []), style),
    ...row('ran', [ranLine(result)], style),
    ...remarkRows(runRemarks([result]), style),
    ...row('files kept in', result.kept ? [result.kept] : [], style),
    ...(result.world === undefined ? row('digest', [result.digest], style) : []),
    ...row('test output', testOutputLines(result), style),
    ...row('last steps', traceLines(result), style),
    ...row(result.world === undefined ? 'replay' : 'rerun', [rerunCommand(result)], style),
    '',
  ].join('\n');
}

/** Returns the overall verdict of the runs as one word: PASSED, UNDECIDED or VIOLATED. */
export function titleOf(results: readonly RunResult[], style: Style): string {
  const violations = results.flatMap(({ violation }) => (violation === null ? [] : [violation]));
  if (violations.length === 0) return style.good('PASSED');
  return style.bad(violations.every(({ undecided }) => undecided === true) ? 'UNDECIDED' : 'VIOLATED');
}

/**
 * Formats the violation's message and the violated property. Returns no lines if
 * the run passed.
 */
function formatViolation(result: RunResult, style: Style): string[] {
  const { violation } = result;
  if (violation === null) return [];
  const property = result.checkers.find((checker) => checker.name === violation.checker)?.property;
  return [
    ...row(violation.undecided ? 'undecided' : 'violation', [style.bad(violation.message)], style),
    ...row('found by', [`${violation.checker}, at ${formatMoment(violation.atMs)}`], style),
    ...(property === undefined ? [] : row('property', [property], style)),
  ];
}

/** Says if the clients' timeout decided the longest unavailability of any of the runs. */
export function timeoutLines(results: readonly RunResult[]): string[] {
  const count = results.filter(({ longestUnavailableIsTimeout }) => longestUnavailableIsTimeout).length;
  if (count === 0) return [];
  return [
    count === results.length ? TIMEOUT_ADVICE : `with ${formatCounted(count, 'seed')}, ${TIMEOUT_ADVICE}`,
  ];
}

export function remarkRows(remarks: readonly Remark[], style: Style): string[] {
  return remarks.flatMap(([label, lines]) => row(label, omitMiddle([...lines]), style));
}

export function testOutputLines({ testOutput }: RunResult): readonly string[] {
  return testOutput?.length === 0 ? ['none'] : (testOutput ?? []);
}

/** The trace of a test that has failed is its output, which has a row of its own. */
export function repeatsTestOutput({ violation, testOutput }: RunResult): boolean {
  return violation?.checker === 'test' && testOutput !== undefined;
}

function traceLines(result: RunResult): readonly string[] {
  const { violation, trace } = result;
  if (violation === null || violation.undecided || repeatsTestOutput(result)) return [];
  return trace.length === 0 ? ['none were recorded'] : trace;
}

const NAMES_PER_LINE = 4;

function namesInLines(names: readonly string[]): string[] {
  return Array.from({ length: Math.ceil(names.length / NAMES_PER_LINE) }, (_, line) =>
    names.slice(line * NAMES_PER_LINE, (line + 1) * NAMES_PER_LINE).join(', '),
  );
}

/** Returns what `operations` counts in this run. */
export function operationsName({ probes }: Pick<RunResult, 'probes'>): 'operations' | 'probes' {
  return probes === undefined ? 'operations' : 'probes';
}

export function operationsLine(operations: RunResult['operations']): string {
  const { attempted, acknowledged, failed, unknown } = operations;
  return (
    `${formatCount(attempted)} attempted: ${formatCount(acknowledged)} acknowledged, ` +
    `${formatCount(failed)} failed, ${formatCount(unknown)} with unknown outcome`
  );
}

/** Formats a labelled row, with the first line next to the label and the other lines aligned below it. */
export function row(label: string, lines: readonly string[], style: Style): string[] {
  const padded = label.padEnd(LABEL_WIDTH);
  const blank = ' '.repeat(LABEL_WIDTH);
  // A quoted error can have line breaks of its own.
  return lines
    .flatMap((line) => line.split('\n'))
    .map((line, i) => `  ${i === 0 ? style.faint(padded) : blank}  ${line}`);
}

const LABEL_WIDTH = 'longest unavailable'.length;

function injectionLines(injections: readonly Injection[]): string[] {
  return omitMiddle(
    injections.map((injection) => {
      const { atMs, healedAtMs, what, writtenAtMs } = injection;
      const until = healedAtMs === null ? '' : ` to ${formatMoment(healedAtMs)}`;
      const written = writtenAtMs === undefined ? '' : `  (at: ${formatDuration(writtenAtMs)})`;
      return `${formatMoment(atMs)}${until}  ${what}${affectedSuffix(injection)}${written}`;
    }),
  );
}

/**
 * Returns a suffix such as `(on n1, n2)` for a printed fault, naming the replicas that the fault was injected
 * into. Returns an empty string if the fault's description already names them all.
 */
function affectedSuffix({ what, on }: Injection): string {
  const words = what.split(/[^\w.-]+/);
  if (on.length > 0 && on.every((id) => words.includes(id))) return '';
  return `  (on ${on.length === 0 ? 'no replica' : on.join(', ')})`;
}

function leaderLines(leaders: RunResult['leaders']): string[] {
  if (leaders.length === 0) return ['none was elected'];
  return omitMiddle(
    leaders.map(({ atMs, replica, term }) => `${formatMoment(atMs)}  ${replica} in term ${term}`),
  );
}

function checkersLine(result: RunResult): string {
  const passed = result.checkers.filter((checker) => checker.passed).length;
  const failed = result.checkers.filter((checker) => !checker.passed).map((checker) => checker.name);
  if (failed.length === 0) return `${formatCounted(passed, 'checker')} passed`;
  return `${formatCounted(passed, 'checker')} passed; not passed: ${failed.join(', ')}`;
}

function ranLine(result: RunResult): string {
  return (
    `${formatMoment(result.virtualMs)} of ${result.world === undefined ? 'virtual' : 'real'} time, ` +
    `${formatCounted(result.events, 'event')}, in ${formatWall(result.wallMs)}`
  );
}

export function omitMiddle(lines: string[]): string[] {
  if (lines.length <= LINES_MAX) return lines;
  const kept = LINES_MAX / 2;
  return [...lines.slice(0, kept), `... ${lines.length - 2 * kept} more ...`, ...lines.slice(-kept)];
}
