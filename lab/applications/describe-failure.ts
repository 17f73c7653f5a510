import { messageOf } from '../../src/platform/thrown-value.ts';
import { formatMoment } from '../../src/tooling/quantities.ts';
import { type Call, describeCall } from './calls.ts';
import type { Failure, RunContext } from './run-context.ts';
import { atLineOf } from './sandbox/call-site.ts';
import { NotSimulated } from './sandbox/real-io.ts';

const LAST_CALLS = 4;
/** The number of calls that are shown after the start of each fault. */
const CALLS_PER_FAULT = 3;

export function headlineOf({ heading, error }: Failure): string {
  return `${heading}${error instanceof NotSimulated ? '' : atLineOf(error)}: ${messageOf(error).trim()}`;
}

/** Returns the paragraphs that describe a failed run: what failed, the faults, and the calls around them. */
export function describeFailure(run: RunContext): string[] {
  const faults = run.faults.map(({ atMs, sentence }) => lineAt(atMs, sentence));
  const events = eventsOf(run);
  const shown = new Set([
    ...events.slice(-LAST_CALLS),
    ...events.filter(({ source }) => source === null || run.faults.some(({ call }) => call === source)),
    ...run.faults.flatMap((fault) =>
      events.filter(({ atMs }) => atMs >= fault.atMs).slice(0, CALLS_PER_FAULT),
    ),
  ]);
  const calls = events
    .map((event) => (shown.has(event) ? lineAt(event.atMs, event.text()) : '  ...'))
    .filter((line, position, all) => line !== all[position - 1]);
  return [
    headlineOf(run.failure as Failure),
    faults.length === 0 ? 'No fault is needed.' : ['Faults:', ...faults].join('\n'),
    ...(calls.length === 0 ? [] : [['Calls, in the order in which they ended:', ...calls].join('\n')]),
  ];
}

interface Event {
  /** Null for a restart. */
  readonly source: Call | null;
  readonly atMs: number;
  /** The text is made on demand, because formatting a stack is slow. */
  text(): string;
}

/** Returns the calls and the restarts in the order of time. Of calls that end together, the inner one comes first. */
export function eventsOf({ calls, notes }: RunContext): Event[] {
  const events = [
    ...calls.toReversed().map((call) => ({
      source: call,
      atMs: call.outcome?.atMs ?? call.atMs,
      text: () => describeCall(call),
    })),
    ...notes.map(({ atMs, text }) => ({ source: null, atMs, text: () => text })),
  ];
  return events.sort((a, b) => a.atMs - b.atMs);
}

export const lineAt = (atMs: number, text: string): string => `${formatMoment(atMs).padStart(10)}  ${text}`;
