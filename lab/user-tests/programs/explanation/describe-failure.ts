import { messageOf } from '../../../../src/platform/thrown-value.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { formatCount, formatMoment } from '../../../../src/tooling/quantities.ts';
import type { Injection } from '../../../worlds/world/results/run-result.ts';
import { NotSimulated } from '../../sandbox/application/refusal.ts';
import { atLineOf } from '../../sandbox/call-site.ts';
import { type Call, describeCall } from '../calls.ts';
import type { Failure, RunContext } from '../run-context.ts';
import { describeDeadlock } from './deadlock.ts';
import { describeMessages } from './message-diagram.ts';
import { relatedCalls } from './related-calls.ts';

const NOTES_MAX = 4;
const NOT_DONE_MAX = 8;

/** @param site - The stack whose line is named. */
export function headlineOf({ heading, error }: Failure, site: unknown = error): string {
  return `${heading}${error instanceof NotSimulated ? '' : atLineOf(site)}: ${messageOf(error).trim()}`;
}

/** Returns the paragraphs that describe a failed run: what failed, the faults, and the calls that are related. */
export function describeFailure(run: RunContext): string[] {
  const faults = run.faults.map(({ atMs, sentence }) => lineAt(atMs, sentence));
  const events = eventsOf(run);
  const related = relatedCalls(run);
  const deadlock = describeDeadlock(run.calls);
  const shown = new Set([
    ...events.filter(({ source, isSighting }) => source === null && !isSighting).slice(0, NOTES_MAX),
    ...events.filter(({ isSighting }) => isSighting),
    ...events.filter(({ source }) => source !== null && related.has(source)),
  ]);
  const calls = events
    .map((event) => (shown.has(event) ? lineAt(event.atMs, event.text()) : '  ...'))
    .filter((line, position, all) => line !== all[position - 1]);
  const { heading } = run.failure as Failure;
  const violation = lineAt(run.nowMs, violationOf(heading));
  return [
    headlineOf(run.failure as Failure),
    ...describeTasks(run.failure as Failure),
    ...(deadlock.length === 0 ? [] : [['Deadlock:', ...deadlock].join('\n  ')]),
    faults.length === 0 ? 'No fault is needed.' : ['Faults:', ...faults].join('\n'),
    ...describeNotDone(run),
    ...describeMessages(run),
    ...(calls.length === 0
      ? []
      : [['Calls, in the order in which they ended:', ...calls, violation].join('\n')]),
  ];
}

export const describeTasks = ({ tasks = [] }: Failure): string[] =>
  tasks.length === 0 ? [] : [['Tasks that are left:', ...tasks].join('\n  ')];

/** Returns the text that marks the moment of a failure among the calls. */
export const violationOf = (heading: string): string => `✕ ${heading.split('\n', 1)[0]}`;

/** Prefers the records that reach past the first fault, because the earlier ones are part of the application's ordinary life. */
function describeNotDone({ notDone, faults }: RunContext): string[] {
  const all = notDone.describe();
  const firstFaultMs = faults[0]?.atMs ?? 0;
  const later = all.filter(({ lastAtMs }) => lastAtMs >= firstFaultMs);
  const shown = new Set([...new Set([...later, ...all])].slice(0, NOT_DONE_MAX));
  const lines = all.filter((one) => shown.has(one)).map(({ atMs, text }) => lineAt(atMs, text()));
  if (all.length > shown.size) lines.push(`  ... and ${formatCount(all.length - shown.size)} more`);
  return lines.length === 0 ? [] : [['Skipped occurrences and refused locks:', ...lines].join('\n')];
}

interface Event {
  /** Null for a note, such as that of a restart. */
  readonly source: Call | null;
  readonly instance: NodeId;
  readonly isFault?: boolean | undefined;
  /** Whether a mirror or a watch has shown a key that the failure names. */
  readonly isSighting?: boolean;
  readonly atMs: number;
  /** The text is made on demand, because formatting a stack is slow. */
  text(): string;
}

/**
 * Returns the calls, the restarts and the sightings of the failure's keys in the order of time. Of calls that end together, the inner one comes first.
 * The calls that are still running come last, in the order in which they began.
 */
export function eventsOf({ calls, notes, sightings, failure, nowMs }: RunContext): Event[] {
  const sighted = failure === null ? [] : sightings.describe(messageOf(failure.error));
  const eventOf = (call: Call): Event => ({
    source: call,
    instance: call.instance,
    atMs: call.outcome?.atMs ?? nowMs,
    text: () => describeCall(call),
  });
  const events = [
    ...calls
      .filter(({ outcome }) => outcome !== null)
      .reverse()
      .map(eventOf),
    ...sighted.map((sighting) => ({
      ...sighting,
      source: null,
      isSighting: true,
      text: () => sighting.text,
    })),
    ...notes.map((note) => ({ ...note, source: null, text: () => note.text })),
    ...calls.filter(({ outcome }) => outcome === null).map(eventOf),
  ];
  return events.sort((a, b) => a.atMs - b.atMs);
}

export const lineAt = (atMs: number, text: string): string => `${formatMoment(atMs).padStart(10)}  ${text}`;

/** Returns the faults as the timeline of the report shows them. */
export function injectionsOf({ faults }: RunContext): Injection[] {
  return faults.map(({ atMs, healedAtMs, planned, sentence, instance }) => ({
    atMs,
    healedAtMs,
    what: planned === null ? sentence : `${planned.name}: ${sentence}`,
    on: [instance],
  }));
}
