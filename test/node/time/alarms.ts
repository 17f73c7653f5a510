import {
  CommandRefused,
  hooks,
  type StateMachine,
  type StateMachineHooks,
  type TimedMeta,
} from '../../../src/index.ts';
import { textOf } from '../../support/chunks.ts';

export interface AlarmCommand {
  readonly set?: Readonly<Record<string, number>>;
  readonly cancel?: string;
  readonly refuse?: boolean;
}

/** Sets timers on request, and records every call of its hooks. */
export class Alarms implements StateMachine<AlarmCommand, number, null, string[]> {
  /** The replicated state: one line per call of a hook. */
  calls: string[] = [];
  /** The true time at which this instance fired each timer. */
  readonly firedAt = new Map<string, number>();
  readonly [hooks]: StateMachineHooks;

  constructor(now: () => number, more: StateMachineHooks = {}) {
    this[hooks] = {
      events: { fired: { historyEvents: 3 } },
      timers: {
        fire: ({ name }, { index, time, emit }) => {
          this.firedAt.set(name, now());
          this.calls.push(`${name} at entry ${index}, time ${time}, sequence ${emit('fired', name)}`);
        },
      },
      clusterChanged: ({ index }) => void this.calls.push(`changed at entry ${index}`),
      ...more,
    };
  }

  apply({ set = {}, cancel, refuse }: AlarmCommand, { time, timers }: TimedMeta): number {
    for (const [name, delayMs] of Object.entries(set)) timers.set(name, delayMs);
    if (cancel !== undefined) timers.cancel(cancel);
    if (refuse === true) throw new CommandRefused('refused on request');
    return time;
  }

  query(): string[] {
    return this.calls.map((call) => call.split(' ')[0] ?? '');
  }

  snapshot(): Uint8Array[] {
    return [Buffer.from(JSON.stringify(this.calls))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.calls = JSON.parse(await textOf(chunks));
  }
}
