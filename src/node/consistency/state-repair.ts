import { Closed, InvalidOptions, RepairFailed } from '../../common/errors.ts';
import { type GiveUp, type RequestLimits, refusalOf } from '../../common/requests/request.ts';
import type { RepairStateOptions, StateRepaired } from '../../common/status/consistency.ts';
import { isInstance, messageOf } from '../../platform/thrown-value.ts';
import { sleep } from '../../platform/timer.ts';
import type { MemberId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import { type SnapshotMeta, sameSnapshot } from '../../raft/log/snapshot.ts';
import { members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { formatValue, unknownOptions } from '../../raft/option-validation.ts';
import { SnapshotMismatch } from '../../storage/errors.ts';
import { streamBackup } from '../snapshots/backup.ts';
import type { StateAnswer, StateChunk } from './messages.ts';
import type { ConsistencyBoot, PeerChannel } from './peer-channel.ts';
import type { StateSourceParts } from './state-source.ts';

export interface StateRepairParts extends StateSourceParts {
  readonly leadership: { relinquishLeadership(withinMs: number): Promise<void> };
}

/** How long a repair waits for the storage to reopen and the state machine to restore the snapshot: one day. */
const RESTORE_MS_MAX = 86_400_000;

interface Transfer {
  readonly id: string;
  readonly source: MemberId;
  readonly limits: RequestLimits;
  readonly indexMin: Index;
  readonly current: ConsistencyBoot;
  /** The source's latest answer that has not been handled yet. */
  answer: StateAnswer | null;
}

/**
 * Replaces this replica's state with a fresh snapshot of another member.
 *
 * The snapshot is written to the storage as its latest, and the storage is then reopened, which restores the
 * state machine and applies the later entries again. A crash at any point leaves either the old state or the new
 * one. The log, the term and the vote are untouched, and the snapshot covers only committed entries, so Raft's
 * guarantees do not depend on the repair.
 */
export class StateRepair {
  isRunning = false;
  readonly #parts: StateRepairParts;
  readonly #channel: PeerChannel;
  readonly #onIncoming: (source: MemberId, snapshot: SnapshotMeta) => void;
  #transfer: Transfer | null = null;

  constructor(
    parts: StateRepairParts,
    channel: PeerChannel,
    onIncoming: (source: MemberId, snapshot: SnapshotMeta) => void,
  ) {
    this.#parts = parts;
    this.#channel = channel;
    this.#onIncoming = onIncoming;
  }

  async repair(options: RepairStateOptions, limits: RequestLimits): Promise<StateRepaired> {
    const refused = refusalOf(
      limits,
      giveUp(() => 'the repair was not started'),
    );
    if (refused !== null) throw refused;
    const source = this.#validate(options);
    if (this.isRunning) throw new RepairFailed('a repair is already in progress', { reason: 'in-progress' });
    this.isRunning = true;
    try {
      await this.#saveOldState(options);
      // A local snapshot would become the latest, and would let the log be compacted beyond the source's.
      await this.#parts.taker.pause();
      const current = this.#open();
      const snapshot = await this.#download(current, source, limits);
      await this.#restore(current, snapshot);
      return { from: source.id, index: snapshot.index };
    } finally {
      this.isRunning = false;
      this.#parts.taker.resume();
    }
  }

  onAnswer(answer: StateAnswer): void {
    if (this.#transfer?.id !== answer.id) return;
    this.#transfer.answer = answer;
    this.#channel.notify();
  }

  #validate(options: RepairStateOptions): MemberId {
    const { state } = this.#open().boot.core;
    const others = members(currentConfiguration(state)).filter(({ id }) => id !== state.self.id);
    const source = others.find(({ id }) => id === options.from);
    const problems = unknownOptions(options, ['from', 'save', 'timeoutMs', 'signal']);
    if (source === undefined) {
      const ids = others.map(({ id }) => id).join(', ');
      problems.push(`from: expected the id of another member (${ids}), found ${formatValue(options.from)}`);
    }
    if (typeof options.save !== 'function')
      problems.push(
        `save: expected a function that stores the old state, found ${formatValue(options.save)}`,
      );
    if (source === undefined || problems.length > 0) throw new InvalidOptions(problems);
    return source;
  }

  /** Returns the current boot, which must be `expected` if that is given. */
  #open(expected?: ConsistencyBoot): ConsistencyBoot {
    this.#parts.replica.refuseWhenStopped();
    const { current } = this.#channel;
    if (current !== null && current === (expected ?? current)) return current;
    throw new RepairFailed('the storage was reopened; repair again', { reason: 'interrupted' });
  }

  async #saveOldState(options: RepairStateOptions): Promise<void> {
    let isComplete = false;
    const backup = streamBackup(this.#parts, () => this.#parts.taker.takeFresh());
    async function* watched(): AsyncGenerator<Uint8Array> {
      yield* backup;
      isComplete = true;
    }
    try {
      await options.save(watched());
      if (!isComplete) throw new Error('save() did not read the backup to its end');
    } catch (cause) {
      this.#parts.replica.refuseWhenStopped();
      throw new RepairFailed(`the old state was not saved: ${messageOf(cause)}`, {
        reason: 'not-saved',
        cause,
      });
    } finally {
      await backup.return(undefined);
    }
  }

  async #download(current: ConsistencyBoot, source: MemberId, limits: RequestLimits): Promise<SnapshotMeta> {
    const { applier, leadership, settings } = this.#parts;
    const { core, snapshots } = current.boot;
    const indexMin = Math.max(applier.appliedIndex, core.state.snapshot?.index ?? 0);
    const transfer: Transfer = { id: this.#channel.newId(), source, limits, indexMin, current, answer: null };
    this.#transfer = transfer;
    try {
      const first = await this.#chunkAt(transfer, 0);
      if (core.state.role === 'leader')
        await leadership.relinquishLeadership(2 * settings.raft.electionTimeoutMaxMs);
      this.#onIncoming(source, first.snapshot);
      return await snapshots.write(first.snapshot, this.#chunksFrom(transfer, first), first.snapshot);
    } catch (cause) {
      if (isInstance(cause, RepairFailed) || isInstance(cause, Closed)) throw cause;
      if (!isInstance(cause, SnapshotMismatch)) current.actions.storageFailed(cause);
      this.#parts.replica.refuseWhenStopped();
      throw new RepairFailed(`the snapshot could not be stored: ${messageOf(cause)}`, {
        reason: 'interrupted',
        cause,
      });
    } finally {
      this.#transfer = null;
      this.#channel.send([source], { kind: 'state-done', id: transfer.id });
    }
  }

  async *#chunksFrom(transfer: Transfer, first: StateChunk): AsyncGenerator<Uint8Array> {
    for (let chunk = first; ;) {
      yield chunk.data;
      const offset = chunk.offset + chunk.data.length;
      if (offset >= first.snapshot.size || chunk.data.length === 0) return;
      chunk = await this.#chunkAt(transfer, offset);
    }
  }

  async #chunkAt(transfer: Transfer, offset: number): Promise<StateChunk> {
    const { id, source, limits, indexMin } = transfer;
    const { clock, settings } = this.#parts;
    let why = 'it may be down';
    const result = (): StateChunk | null | undefined => {
      this.#open(transfer.current);
      const { answer } = transfer;
      transfer.answer = null;
      if (answer?.kind === 'state-chunk') return answer.offset === offset ? answer : undefined;
      if (answer?.kind !== 'state-refused') return answer === null ? undefined : null;
      ({ why } = answer);
      if (!answer.isFinal) return undefined;
      throw new RepairFailed(`${source.id} cannot be the source: ${why}`, { reason: 'source-refused' });
    };
    for (;;) {
      const chunk = await this.#channel.wait(limits, {
        giveUp: giveUp(() => `${source.id} sent no snapshot (${why})`),
        ask: () => this.#channel.send([source], { kind: 'state-request', id, indexMin, offset }),
        result,
      });
      if (chunk !== null) return chunk;
      // The source is writing its snapshot, which may take longer than the timeout.
      await sleep(clock, settings.raft.heartbeatIntervalMs);
    }
  }

  /** The snapshot is durable now, so neither a timeout nor an abort can call the repair off. */
  async #restore(current: ConsistencyBoot, snapshot: SnapshotMeta): Promise<void> {
    this.#open(current).actions.restoreAndReopen();
    const { restoredFrom } = await this.#channel.wait(
      { timeoutMs: RESTORE_MS_MAX },
      {
        giveUp: () => new RepairFailed('the storage has not reopened yet', { reason: 'interrupted' }),
        ask: () => {},
        result: () => this.#channel.current?.boot,
      },
    );
    if (restoredFrom !== null && sameSnapshot(restoredFrom, snapshot)) return;
    throw new RepairFailed(
      'another snapshot was restored instead, such as a later one from the leader; repair again',
      {
        reason: 'interrupted',
      },
    );
  }
}

function giveUp(what: () => string): GiveUp {
  return (_inLog, why, interruption) => new RepairFailed(`${what()}: ${why}`, interruption);
}
