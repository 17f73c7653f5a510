import { hadNoTime } from './had-no-time.ts';
import { formatMoment } from './quantities.ts';
import type { RunResult } from './run-result.ts';
import type { Style } from './style.ts';

/** The results of one scenario in the simulator and on real processes. */
export interface Pair {
  readonly simulated: RunResult;
  readonly processes: RunResult;
}

export function comparisonOf({ simulated, processes }: Pair): 'agreed' | 'different' | 'undecided' {
  if (simulated.verdict === processes.verdict) return 'agreed';
  return hadNoTime(processes) ? 'undecided' : 'different';
}

const HEADINGS = ['', 'verdict', 'leaders', 'acknowledged', 'unavailable', 'median', 'p99'];

/**
 * Formats a comparison of the two results, with a line for each, and lists the settings that real processes
 * do not support. Ends with a newline.
 */
export function formatPair(pair: Pair, style: Style): string {
  const { simulated, processes } = pair;
  const lines = [HEADINGS, lineOf('simulated', simulated), lineOf('processes', processes)];
  const comparison = comparisonOf(pair);
  const title = (comparison === 'agreed' ? style.good : style.bad)(comparison.toUpperCase());
  const broken = [simulated, processes].flatMap(({ violation }) => violation?.sentence ?? []);
  return [
    `${title}  ${style.strong(simulated.scenario)}  seed ${simulated.seed}`,
    ...lines.map(
      (line) => `  ${line.map((cell, at) => (at === 0 ? cell.padEnd(10) : cell.padStart(13))).join('')}`,
    ),
    ...(processes.notExpressed ?? []).map((what) => `  not supported: ${what}`),
    ...broken.map((sentence) => `  ${style.bad(sentence)}`),
    ...(processes.kept ? [`  files kept in ${processes.kept}`] : []),
    '',
  ].join('\n');
}

function lineOf(name: string, result: RunResult): string[] {
  const { leaders, operations, longestUnavailableMs, latencies } = result;
  return [
    name,
    result.verdict,
    String(leaders.length),
    String(operations.acknowledged),
    formatMoment(longestUnavailableMs),
    `${latencies.medianMs.toFixed(1)} ms`,
    `${latencies.p99Ms.toFixed(1)} ms`,
  ];
}
