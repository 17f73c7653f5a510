import type { BootActions } from '../../../../node/base/boot.ts';
import type { BootService } from '../../../../node/base/service.ts';
import type { TimerRefused } from '../../../../node/base/timed-hooks.ts';
import type { PluginBoot, PluginNode } from '../../../../node/runtime/plugin.ts';
import type { Clock } from '../../../../platform/clock.ts';
import { messageOf } from '../../../../platform/thrown-value.ts';
import type { Position } from '../../../../raft/log/entry.ts';
import { storedError } from '../../../protocol/queues.ts';
import type { CallCounts } from '../../handlers/call-counts.ts';
import type { QueueChanges } from '../../queues/task-changes.ts';
import type { Evaluated } from '../../writes/evaluation.ts';
import { REPEAT_MS, type SlowRuns, slowHandlerMs } from '../slow-runs.ts';
import type { SlowHandlerNotices } from './slow-handler-notices.ts';

type ReportParts = Pick<PluginNode, 'instruments' | 'timed'> & {
  readonly notices: SlowHandlerNotices;
  readonly slowRuns: SlowRuns;
  readonly counts: CallCounts;
};

/** Times the leader's handlers, and reports those that fail or are slow, and the tasks that fail. */
export class HandlerReports implements BootService {
  readonly #slowMs: number;
  readonly #clock: Clock;
  readonly #parts: ReportParts;
  readonly #actions: BootActions;
  /** No listener may run between a handler and its append, so the events wait for the drain. */
  readonly #unsent: (() => void)[] = [];
  readonly #reportedAt = new Map<string, number>();
  #beganAt = 0;

  constructor(parts: ReportParts, { core, clock, actions }: PluginBoot) {
    this.#slowMs = slowHandlerMs(core.state.options);
    this.#clock = clock;
    this.#parts = parts;
    this.#actions = actions;
  }

  /** Called before the first handler of a batch. Each later one begins when the previous one has ended. */
  begin(): void {
    this.#beganAt = this.#clock.now();
  }

  /** @param position - The position of the command's entry. */
  onCommand(evaluated: Evaluated, position: Position): void {
    this.#parts.counts.onEvaluated(position, evaluated.handler, evaluated.outcome ?? 'ok');
    const { overShare } = evaluated;
    if (overShare !== undefined) this.#report('share', () => this.#actions.emit('call-refused', overShare));
    this.#onHandler(evaluated, this.#labelOfCommand);
  }

  readonly #labelOfCommand = (name: string): string => this.#parts.counts.labelOfCommand(name);

  /** @param labelOf - A caller chooses the name of a command, so only its label may become a key or a series. */
  #onHandler(evaluated: Evaluated, labelOf?: (name: string) => string): void {
    const beganAt = this.#beganAt;
    this.begin();
    const forMs = this.#beganAt - beganAt;
    const { failure, queueChanges } = evaluated;
    if (queueChanges !== undefined) for (const changes of queueChanges) this.#onQueueChanged(changes);
    if (forMs <= this.#slowMs && failure === undefined) return;
    const handler = labelOf?.(evaluated.handler) ?? evaluated.handler;
    if (forMs > this.#slowMs) this.#onSlow({ ...evaluated, handler }, forMs);
    if (failure !== undefined) this.#onFailed(handler, failure);
  }

  onTimer(evaluated: Evaluated, timer: Omit<TimerRefused, 'error'>): void {
    const { counts, refused } = this.#parts.timed;
    counts.fired += 1;
    if (evaluated.refusal !== undefined) refused.push({ ...timer, error: evaluated.refusal });
    this.#onHandler(evaluated);
  }

  afterDrain(): boolean {
    for (const emit of this.#unsent.splice(0)) emit();
    return false;
  }

  #onFailed(handler: string, error: Error): void {
    const { handlerFailures } = this.#parts.instruments;
    handlerFailures.set(handler, (handlerFailures.get(handler) ?? 0) + 1);
    this.#report(`failed ${handler}`, () => this.#actions.emit('handler-failed', { handler, error }));
  }

  #onQueueChanged(changes: QueueChanges): void {
    const { queue, deaths } = changes;
    this.#parts.counts.onQueueChanged(changes);
    if (deaths[0] === undefined) return;
    const { id, attempts, error = '' } = deaths[0];
    this.#report(`dead ${queue}`, () => {
      const message =
        `the task ${JSON.stringify(id)} of the queue ${queue} is dead after attempt ${attempts}, with the error ${JSON.stringify(storedError(messageOf(error)))}. ` +
        `Remove the cause, and run \`kontiki tasks retry ${queue}\``;
      this.#actions.emit('task-died', { queue, id, attempts, message });
    });
  }

  #onSlow({ handler, rowsRead, rowsWritten }: Evaluated, forMs: number): void {
    const message =
      `the handler ${handler} blocked the leader for ${Math.round(forMs)} ms, read ${rowsRead} rows and wrote ${rowsWritten}. ` +
      'A longer run can cause an election, which discards that run. Divide the work into smaller calls or steps of a timer';
    this.#parts.notices.onBlocked(forMs);
    this.#parts.slowRuns.judge(handler, forMs, () => {
      if (this.#mayReport(`slow ${handler}`))
        this.#actions.emit('handler-slow', { handler, forMs, rowsRead, rowsWritten, message });
    });
  }

  #report(subject: string, emit: () => void): void {
    if (!this.#mayReport(subject)) return;
    this.#unsent.push(emit);
    this.#actions.schedule(this);
  }

  /** If this returns true, the subject counts as reported. */
  #mayReport(subject: string): boolean {
    const now = this.#clock.now();
    if (Math.abs(now - (this.#reportedAt.get(subject) ?? Number.NEGATIVE_INFINITY)) < REPEAT_MS) return false;
    this.#reportedAt.set(subject, now);
    return true;
  }
}
