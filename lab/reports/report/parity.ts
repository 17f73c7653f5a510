import { printable } from '../../../src/platform/printable.ts';
import { formatMoment } from '../../../src/tooling/quantities.ts';
import { table } from '../../../src/tooling/table.ts';
import type { RunResult } from '../../worlds/world/results/run-result.ts';
import { wasMachineTooBusy } from './machine-too-busy.ts';
import { remarksOf } from './omissions.ts';
import { nameOf } from './replay.ts';
import type { Style } from './style.ts';
import { timeoutLines } from './terminal.ts';

/** The results of one scenario in the simulator and on real processes. */
export interface ParityResult {
  readonly simulated: RunResult;
  readonly processes: RunResult;
}

export function comparisonOf({ simulated, processes }: ParityResult): 'agreed' | 'different' | 'undecided' {
  if (simulated.verdict === processes.verdict) return 'agreed';
  return wasMachineTooBusy(processes) ? 'undecided' : 'different';
}

const HEADINGS = ['', 'verdict', 'leaders', 'acknowledged', 'unavailable', 'median', 'p99'];
/** The tables of several scenarios line up with each other. */
const LAYOUT = { rightAligned: [1, 2, 3, 4, 5, 6], widthsMin: [10, 11, 11, 11, 11, 11, 11] };

/**
 * Formats a comparison of one scenario's results in the simulator and on real processes, with a line for
 * each. Also lists the scenario settings that real processes do not support. Ends with a newline.
 */
export function formatPair(pair: ParityResult, style: Style): string {
  const { simulated, processes } = pair;
  const rows = [HEADINGS, lineOf('simulated', simulated), lineOf('processes', processes)];
  const comparison = comparisonOf(pair);
  const title = (comparison === 'agreed' ? style.good : style.bad)(comparison.toUpperCase());
  const violations = [simulated, processes].flatMap(({ violation }) => violation?.message ?? []);
  return [
    `${title}  ${style.strong(nameOf(simulated))}  seed ${simulated.seed}`,
    ...table(rows, LAYOUT).map((line) => `  ${line}`),
    ...timeoutLines([simulated]).map((line) => `  unavailable: ${line}`),
    ...remarksOf([simulated, processes]).flatMap(([label, remarks]) =>
      remarks.map((one) => `  ${label}: ${one}`),
    ),
    ...violations.map((message) => `  ${style.bad(message)}`),
    ...(processes.kept ? [`  files kept in ${printable(processes.kept)}`] : []),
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
