import type {
  Effect,
  LoadEffect,
  LoadSnapshotEffect,
  ReadGrantedEffect,
  ReceiveSnapshotEffect,
  WriteEffect,
} from '../raft/effect.ts';
import type { RaftEvent } from '../raft/event.ts';
import type { Index } from '../raft/log/entry.ts';
import { formatValue } from '../raft/option-validation.ts';
import type { Raft } from '../raft/raft.ts';
import { CoreMisused } from './core-misused.ts';
import type { CoreEffect, CoreTask, LoadTask } from './effects.ts';
import { type CoreEntry, type CoreHardState, checkEntry, isBytes } from './stored-state.ts';

/** Passes the result of a task to the core. It throws `CoreMisused` only before it has changed anything. */
type Completion = (now: number, result: unknown) => void;

/**
 * Translates the core's internal effects into public ones, and tracks those that the caller has yet to complete. The
 * internal core trusts its driver, and ignores a completion that it does not expect. This class refuses it.
 */
export class EffectQueue {
  readonly #raft: Raft;
  readonly #firstHardState: CoreHardState;
  readonly #pending = new Map<CoreTask, Completion>();
  #ready: CoreEffect[] = [];
  /** The reads whose grant has not been taken from the core yet, unless they were cancelled. */
  readonly #awaitedReads = new Set<number>();
  #grantedReads: ReadGrantedEffect[] = [];
  /** The chunks of incoming snapshots. Only the first is with the caller, so an abandoned transfer cannot mix with the next. */
  readonly #chunks: ReceiveSnapshotEffect[] = [];
  #isStarting = true;
  #isApplying = false;

  constructor(raft: Raft, hardState: CoreHardState, appliedIndex: Index) {
    this.#raft = raft;
    this.#firstHardState = hardState;
    this.#ask({ kind: 'write', hardState, entries: [] }, () => {});
    const { snapshot } = raft.state;
    if (snapshot !== null && snapshot.index > appliedIndex)
      this.#ask({ kind: 'restore', snapshot }, () => {});
  }

  get pendingCount(): number {
    return this.#pending.size;
  }

  take(): CoreEffect[] {
    // No message may leave before the new boot number is durable. Otherwise the next boot could reuse it, and take a
    // late answer to one of this boot's reads for its own. No entry may be applied before the first restore.
    if (this.#pending.size === 0) this.#isStarting = false;
    if (!this.#isStarting) {
      for (const effect of this.#raft.takeEffects()) this.#translate(effect);
      if (this.#raft.state.restoring === null) {
        this.#releaseReads();
        this.#continueApplying();
      }
    }
    const effects = this.#ready;
    this.#ready = [];
    return effects;
  }

  complete(now: number, task: CoreTask, result: unknown): void {
    const completion = this.#pending.get(task);
    if (completion === undefined) {
      throw new CoreMisused(
        `this core is not waiting for that effect of the kind ${formatValue(task?.kind)}. ` +
          'It is already complete, needs no completion, is a copy, or comes from another core',
      );
    }
    completion(now, result);
    this.#pending.delete(task);
  }

  awaitRead(sequence: number): void {
    this.#awaitedReads.add(sequence);
  }

  cancelRead(sequence: number): void {
    this.#awaitedReads.delete(sequence);
    this.#grantedReads = this.#grantedReads.filter(({ readId }) => readId.sequence !== sequence);
  }

  #ask(task: CoreTask, completion: Completion): void {
    this.#pending.set(task, completion);
    this.#ready.push(task);
  }

  #translate(effect: Effect): void {
    switch (effect.kind) {
      case 'write':
        this.#write(effect);
        break;
      case 'send':
        this.#ready.push(effect);
        break;
      case 'load':
        this.#loadForPeer(effect);
        break;
      case 'load-snapshot':
        this.#loadSnapshot(effect);
        break;
      case 'receive-snapshot':
        if (this.#chunks.push(effect) === 1) this.#storeNextChunk();
        break;
      case 'restore':
        this.#ask(effect, (now) => this.#raft.restored(now, effect.snapshot.index));
        break;
      case 'read-granted':
        if (this.#awaitedReads.delete(effect.readId.sequence)) this.#grantedReads.push(effect);
        break;
      case 'event':
        this.#report(effect.event);
        break;
      // `#continueApplying` reads the range from the core's state, and the next transfer replaces a partial snapshot.
      case 'apply':
      case 'abandon-snapshot':
        break;
      default:
        effect satisfies never;
    }
  }

  #write({ writeId, hardState, cutFrom, entries, floor }: WriteEffect): void {
    const { state } = this.#raft;
    // A snapshot that conflicts with the log replaces all of it (paper, figure 13), and the log then ends at the new
    // floor. An explicit truncation spares the caller from comparing the terms.
    const emptiesLog =
      floor !== undefined &&
      state.writes.some((one) => one.writeId === writeId && one.endIndex === floor.index);
    const task: CoreTask = {
      kind: 'write',
      hardState: hardState && { ...this.#firstHardState, term: hardState.term, votedFor: hardState.votedFor },
      cutFrom: emptiesLog ? floor.index + 1 : cutFrom,
      entries: entries as readonly CoreEntry[],
      floor,
    };
    this.#ask(task, (now) => {
      // The core would count all earlier writes as durable too, and acknowledge entries that a crash can still lose.
      if (state.writes[0]?.writeId !== writeId)
        throw new CoreMisused(
          'an earlier write is not complete. Perform and complete the writes in their order',
        );
      this.#raft.persisted(now, writeId);
    });
  }

  #loadForPeer({ loadId, ...task }: LoadEffect): void {
    this.#ask(task, (now, result) =>
      this.#raft.loaded(now, loadId, result === null ? null : loadedEntries(task, result)),
    );
  }

  #loadSnapshot({ loadId, ...task }: LoadSnapshotEffect): void {
    this.#ask(task, (now, data) => {
      if (data !== null && !(isBytes(data) && data.length === task.length))
        throw new CoreMisused(`load-snapshot: expected a Uint8Array of ${task.length} bytes, or null`);
      this.#raft.snapshotLoaded(now, loadId, data);
    });
  }

  #storeNextChunk(): void {
    const [chunk] = this.#chunks;
    if (chunk === undefined) return;
    const { transferId, snapshot, offset, data } = chunk;
    const end = offset + data.length;
    const isLast = end === snapshot.size;
    this.#ask({ kind: 'store-snapshot', snapshot, offset, data, isLast }, (now, isStored) => {
      if (typeof isStored !== 'boolean')
        throw new CoreMisused('store-snapshot: expected true, or false if the snapshot was discarded');
      if (!isStored) this.#raft.snapshotFailed(now, transferId);
      else if (isLast) this.#raft.snapshotStored(now, transferId);
      else this.#raft.snapshotWritten(now, transferId, end);
      this.#chunks.shift();
      this.#storeNextChunk();
    });
  }

  #report(event: RaftEvent): void {
    if (event.kind === 'message-dropped') this.#ready.push(event);
    if (event.kind === 'leadership-transfer-ended')
      this.#ready.push({ kind: event.kind, to: event.to, outcome: event.outcome });
    if (event.kind === 'membership-ended') this.#ready.push({ ...event, changeId: event.changeId.sequence });
  }

  /** A read is linearizable only once the state machine has applied its read index (dissertation 6.4, step 4). */
  #releaseReads(): void {
    const { appliedIndex } = this.#raft.state;
    for (const { readId, index } of this.#grantedReads)
      if (index <= appliedIndex) this.#ready.push({ kind: 'read-ready', readId: readId.sequence });
    this.#grantedReads = this.#grantedReads.filter(({ index }) => index > appliedIndex);
  }

  #continueApplying(): void {
    const { appliedIndex, applyingIndex: to, options } = this.#raft.state;
    if (this.#isApplying || to <= appliedIndex) return;
    this.#isApplying = true;
    const from = appliedIndex + 1;
    const cached = this.#raft.cachedEntries(from, to);
    if (cached === null) this.#loadAndApply({ kind: 'load', from, to, bytesMax: options.applyBytesMax });
    else this.#apply(to, cached as CoreEntry[]);
  }

  #loadAndApply(task: LoadTask): void {
    this.#ask(task, (_, result) => {
      if (result === null)
        throw new CoreMisused(`load: entry ${task.from} was written, and no write has removed it`);
      const entries = loadedEntries(task, result);
      const stale = entries.find(({ index, term }) => term !== this.#raft.termAt(index));
      if (stale !== undefined)
        throw new CoreMisused(
          `load: entry ${stale.index} of term ${stale.term} was replaced. Does the storage ignore cutFrom?`,
        );
      this.#apply(task.from + entries.length - 1, entries);
    });
  }

  #apply(index: Index, entries: readonly CoreEntry[]): void {
    const position = {
      index,
      term: this.#raft.termAt(index) ?? 0,
      configuration: this.#raft.configurationAt(index),
    };
    this.#ask({ kind: 'apply', entries, position }, (now) => {
      this.#isApplying = false;
      this.#raft.applied(now, index);
    });
  }
}

function loadedEntries({ from, to }: LoadTask, result: unknown): CoreEntry[] {
  if (!Array.isArray(result) || result.length === 0 || result.length > to - from + 1)
    throw new CoreMisused(
      `load: expected a list of the entries from ${from} to at most ${to}, or null if they were removed`,
    );
  for (const [at, entry] of result.entries()) checkEntry('load', entry, from + at);
  return [...result];
}
