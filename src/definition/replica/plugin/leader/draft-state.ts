import { logMemory } from '../../../../common/codec/log-memory.ts';
import {
  encodeSessionRecord,
  isTimestampOnly,
  parseSessionRecord,
  withCommand,
} from '../../../../common/sessions/session-record.ts';
import type { OperatorCall } from '../../../../node/base/operator.ts';
import type { Timer } from '../../../../node/base/timed-hooks.ts';
import type { PluginNode } from '../../../../node/runtime/plugin.ts';
import { SessionTable } from '../../../../node/sessions/session-table.ts';
import type { TimerTable } from '../../../../node/time/timer-table.ts';
import type { Clock } from '../../../../platform/clock.ts';
import type { Steps } from '../../../../platform/steps.ts';
import type { NodeId } from '../../../../raft/identity.ts';
import type { Index, Position, Term } from '../../../../raft/log/entry.ts';
import { commandMemoryBytes } from '../../../../raft/log/entry-size.ts';
import { cachedEntry } from '../../../../raft/log/log.ts';
import type { CommandProposal } from '../../../../raft/log/proposal.ts';
import type { RaftState } from '../../../../raft/state.ts';
import { WITHOUT_INPUT } from '../../../base/envelope.ts';
import type { Draft, DraftContext, Evaluated, EvaluationHooks, OpenedCall } from '../../writes/evaluation.ts';
import { correctionFor } from './correction-tokens.ts';
import type { HandlerReports } from './handler-reports.ts';

export interface DraftSource extends Pick<PluginNode, 'sessions' | 'timed'> {
  readonly hooks: EvaluationHooks;
  readonly clock: Pick<Clock, 'wall'>;
  readonly reports: HandlerReports;
  readonly context: Omit<DraftContext, 'timers' | 'sequences'>;
}

/** The schemas of so many calls of one member run at the same time. */
export const PREPARED_MAX = 256;
/** Whether a command runs never depends on the bytes of a result, so the draft keeps none. */
const NO_ANSWER = { bytes: null, isRefusal: false };

/**
 * The state that every replica will have at `index`, if it applies this leader's log: the state machine's draft, the
 * sessions and the timers. Only handlers see it. Each method that returns an entry has taken that entry in, so the
 * caller must append it.
 */
export class DraftState {
  readonly term: Term;
  index: Index;
  /** The size of the entries since the last `reset`. */
  bytes = 0;
  /** See `Evaluated.isTorn`. */
  isTorn = false;
  readonly #sessions: SessionTable;
  readonly #timers: TimerTable;
  readonly #draft: Draft;
  readonly #reports: HandlerReports;
  readonly #clock: DraftSource['clock'];
  readonly #allocate = logMemory();

  /** Copies the applied state. No entry may be applied until the last step. */
  static *copy(applied: Position, source: DraftSource): Steps<DraftState> {
    const content = yield* source.sessions.applied.table.content();
    const sessions = yield* SessionTable.restored(content, { expired: 0, evicted: 0, repeated: 0 });
    const timers = yield* source.timed.timers.copy();
    return new DraftState(applied, source, sessions, timers);
  }

  private constructor(
    { index, term }: Position,
    source: DraftSource,
    sessions: SessionTable,
    timers: TimerTable,
  ) {
    const { events } = source.timed;
    const sequences = new Map(
      events.declared.map(([name]) => [name, events.history(name)?.lastSequence ?? 0]),
    );
    this.term = term;
    this.index = index;
    this.#sessions = sessions;
    this.#timers = timers;
    this.#clock = source.clock;
    this.#reports = source.reports;
    this.#draft = source.hooks.draft({ ...source.context, timers, sequences });
    this.reset();
  }

  /** The log's time at `index`. */
  get timeMs(): number {
    return this.#timers.timeMs;
  }

  /** Returns the timer that has been due for the longest time, so that neither dates nor delays hold up the other kind. */
  dueTimer(): Timer | undefined {
    if (this.isTorn) return undefined;
    const cleanup = this.#draft.cleanupTimer();
    if (cleanup !== undefined) return { name: cleanup, dueAt: this.#timers.timeMs };
    const { dates } = this.#draft;
    const delayed = this.#timers.untilNextMs === 0 ? this.#timers.first : undefined;
    const lateMs = dates.size === 0 ? -1 : Math.floor(this.#clock.wall()) - dates.nextDateMs();
    const dueAt = this.#timers.timeMs - lateMs;
    if (lateMs < 0 || (delayed !== undefined && delayed.dueAt <= dueAt)) return delayed;
    return { name: dates.nextDatedTimer() as string, dueAt: Math.max(0, dueAt) };
  }

  /** Shares the memory of the applied state again. That state must be at `index`. */
  reset(): void {
    this.#draft.reset();
    this.bytes = 0;
    this.isTorn = false;
  }

  /** Takes in the entries that the leader has appended by other means. Returns false at any that it cannot follow. */
  follow({ log, hardState }: RaftState): boolean {
    if (hardState.term !== this.term) return false;
    for (; this.index < log.lastIndex; this.index += 1) {
      const entry = cachedEntry(log, this.index + 1);
      if (entry === undefined || entry.kind === 'command') return false;
      if (entry.kind !== 'session') continue;
      if (!isTimestampOnly(entry.payload)) return false;
      this.#sessions.apply(entry.index, parseSessionRecord(entry.payload));
    }
    return true;
  }

  advanceTime(record: CommandProposal, elapsedMs: number): CommandProposal {
    this.#timers.advance(elapsedMs, null);
    return this.#entry('session', record.payload);
  }

  fire({ name, dueAt }: Timer): CommandProposal {
    const index = this.index + 1;
    const evaluated = this.#draft.fire(name, index);
    this.#reports.onTimer(evaluated, { name, dueAt, index });
    return this.#entry('command', this.#entryOf(evaluated));
  }

  /** See `Draft.prepare`. */
  prepare(member: NodeId, proposals: readonly CommandProposal[]): Promise<unknown> | null {
    if (!this.#draft.mayAwaitSchemas) return null;
    const calls = proposals.slice(0, PREPARED_MAX).flatMap(({ kind, payload }) => {
      if (kind === 'command') return [payload];
      const record = parseSessionRecord(payload);
      return record.kind === 'command' ? [record.command] : [];
    });
    return this.#draft.prepare(member, calls);
  }

  /**
   * Returns null, and changes nothing, if the call must wait for its schema. Every replica skips a duplicate, and a command of a
   * session that is gone (6.3). Such an entry loses its input, which may hold what the schema or the handler would not store.
   */
  run(member: NodeId, { kind, payload }: CommandProposal): CommandProposal | null {
    const correction = correctionFor(payload);
    if (correction !== undefined) return this.#entry(kind, this.#correct(correction));
    if (kind === 'command') {
      const call = this.#draft.open(member, payload, false);
      return call && this.#entry(kind, this.#evaluate(call));
    }
    const record = parseSessionRecord(payload);
    const call = record.kind === 'command' ? this.#draft.open(member, record.command, true) : undefined;
    if (call === null) return null;
    const verdict = this.#sessions.apply(this.index + 1, record);
    if (verdict.kind !== 'execute' || record.kind !== 'command' || call === undefined)
      return this.#entry(
        kind,
        withCommand(payload, () => WITHOUT_INPUT),
      );
    verdict.keep(NO_ANSWER);
    const command = this.#evaluate(call);
    return this.#entry(kind, encodeSessionRecord({ ...record, command }, record.stampMs, this.#allocate));
  }

  #evaluate(call: OpenedCall): Uint8Array {
    const evaluated = call(this.index + 1);
    this.#reports.onCommand(evaluated, { index: this.index + 1, term: this.term });
    return this.#entryOf(evaluated);
  }

  #correct(call: OperatorCall): Uint8Array {
    const evaluated = this.#draft.correct(call, this.index + 1);
    // The next handler must not be blamed for the time of an import.
    this.#reports.begin();
    return this.#entryOf(evaluated);
  }

  #entryOf({ entry, isTorn = false }: Evaluated): Uint8Array {
    this.isTorn ||= isTorn;
    return entry;
  }

  #entry(kind: CommandProposal['kind'], payload: Uint8Array): CommandProposal {
    this.index += 1;
    this.bytes += commandMemoryBytes(payload);
    return { kind, payload };
  }
}
