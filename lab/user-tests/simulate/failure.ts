import { printableBlock } from '../../../src/platform/printable.ts';
import type { Injection } from '../../worlds/world/results/run-result.ts';
import { describeShownCall, type ShownCall } from '../../worlds/world/results/shown-call.ts';
import { ownLineOf } from '../sandbox/call-site.ts';
import { printBriefly } from '../search/print.ts';

/**
 * Thrown by `simulate`. The message lists the last calls and faults, and the stack is that of the script.
 * `cause` is what the script threw, or a `StateMachineAtFault` if a check of the state machine failed.
 */
export class ScriptFailed extends Error {
  override readonly name = 'ScriptFailed';
  readonly code = 'KONTIKI_SCRIPT_FAILED';
  /** The value for the option `seed` that repeats the run. */
  readonly seed: number;
  /** The value for the option `replay`, which repeats the run with only the random faults that the failure needs. */
  readonly replay: string;

  constructor(
    message: string,
    details: { readonly seed: number; readonly replay: string; readonly cause?: unknown },
  ) {
    super(printableBlock(message, ''), details.cause === undefined ? {} : { cause: details.cause });
    this.seed = details.seed;
    this.replay = details.replay;
  }
}

/** The reason why a run has failed. */
export interface Failure {
  readonly message: string;
  readonly cause?: unknown;
  /** An object whose `stack` shows where the script was. */
  readonly site?: object | undefined;
}

interface Evidence {
  readonly calls: readonly ShownCall[];
  readonly faults: readonly Injection[];
  readonly subscriptionLog: Readonly<Record<'subscriptions' | 'events', readonly ShownCall[]>>;
}

const [CALLS_SHOWN, LOAD_SHOWN, FAULTS_SHOWN, SUBSCRIPTIONS_SHOWN, EVENTS_SHOWN] = [15, 5, 10, 5, 10];

interface Circumstances {
  readonly seed: number;
  readonly replay: string;
  /** The last line of the message. */
  readonly note: string;
  /** The paragraphs that list all faults and the calls of the workers, or null if the run has no workers. */
  readonly ofWorkers: readonly string[] | null;
}

export function errorOf(
  { message, cause, site }: Failure,
  run: Evidence,
  { seed, replay, note, ofWorkers }: Circumstances,
): ScriptFailed {
  const events = lastEvents(ofWorkers === null ? run : withoutWorkers(run));
  const lines = [
    `With seed ${seed}, ${message.trimEnd()}`,
    ...(ofWorkers ?? []).flatMap((paragraph) => ['', paragraph]),
    ...(events.length === 0
      ? []
      : [
          '',
          ofWorkers === null ? 'The last calls and faults:' : "The script's last calls, and late values:",
          ...events,
        ]),
    '',
    `To reproduce: ${reproduction(replay)}`,
    note,
  ];
  const error = new ScriptFailed(lines.join('\n'), { seed, replay, cause });
  const frames = String(Object(site).stack)
    .split('\n')
    .filter((stack) => ownLineOf({ stack }) !== null);
  if (frames.length > 0) error.stack = [`${error.name}: ${error.message}`, ...frames].join('\n');
  return error;
}

export function reproduction(replay: string): string {
  return `simulate({ ...options, replay: '${replay}' }, script)`;
}

/** An error of Jest's comes from another realm, so `instanceof` would miss it. */
export function describeThrown(thrown: unknown): string {
  const { name = 'Error', message } = Object(thrown);
  return typeof message === 'string' ? `${name}: ${message}` : printBriefly(thrown);
}

export function isLoad({ caller }: Pick<ShownCall, 'caller'>): boolean {
  return caller.startsWith('load');
}

export function isOfWorker({ caller }: Pick<ShownCall, 'caller'>): boolean {
  return /^w\d/.test(caller);
}

function withoutWorkers({ calls, subscriptionLog: { subscriptions, events } }: Evidence): Evidence {
  const isShown = (call: ShownCall): boolean => !isOfWorker(call) || call.hadFault === true;
  return {
    calls: calls.filter(isShown),
    faults: [],
    subscriptionLog: { subscriptions: subscriptions.filter(isShown), events: events.filter(isShown) },
  };
}

/**
 * The background load and the events have shares of their own, because they would crowd out the script's calls. A call that had
 * a fault is listed however early it was.
 */
function lastEvents({ calls, faults, subscriptionLog }: Evidence): string[] {
  const shown = new Set([
    ...subscriptionLog.subscriptions.slice(-SUBSCRIPTIONS_SHOWN),
    ...calls.filter((call) => !isLoad(call)).slice(-CALLS_SHOWN),
    ...calls.filter(isLoad).slice(-LOAD_SHOWN),
    ...subscriptionLog.events.slice(-EVENTS_SHOWN),
    ...[...calls, ...subscriptionLog.events].filter(({ hadFault }) => hadFault),
  ]);
  const events = [
    ...faults
      .filter(({ healedAtMs }, at) => healedAtMs === null || at >= faults.length - FAULTS_SHOWN)
      .flatMap(({ atMs, healedAtMs, what }) => [
        { atMs, text: what },
        ...(healedAtMs === null ? [] : [{ atMs: healedAtMs, text: `end of ${what}` }]),
      ]),
    ...[...shown].map((call) => ({ atMs: call.atMs, text: describeShownCall(call) })),
  ];
  return events
    .sort((a, b) => a.atMs - b.atMs)
    .map(({ atMs, text }) => `${(atMs / 1000).toFixed(3).padStart(9)} s  ${text.replace(/\p{Cc}+/gu, ' ')}`);
}
