import { sameRequest } from '../../common/requests/request.ts';
import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { ReceiveSnapshotEffect } from '../../raft/effect.ts';
import type { RequestId } from '../../raft/identity.ts';
import { type SnapshotMeta, sameSnapshot } from '../../raft/log/snapshot.ts';
import type { SnapshotStorage } from '../../storage/contract.ts';
import { isDiskFull } from '../../storage/disk/refusals.ts';
import { SnapshotMismatch } from '../../storage/errors.ts';
import { ChunkChannel } from './chunk-channel.ts';

/** Callbacks that report the progress and outcome of an incoming snapshot transfer. */
export interface SnapshotReceiverActions {
  written(transferId: RequestId, offset: number): void;
  stored(transferId: RequestId, meta: SnapshotMeta): void;
  /** Called when the received data does not match the size or digest that the leader announced, or has no room on the disk. */
  failed(snapshot: SnapshotMeta, error: unknown): void;
  /** Called when the leader may begin a failed transfer again. */
  discarded(transferId: RequestId): void;
  storageFailed(error: unknown): void;
}

/** How long a transfer that had no room stays unanswered. The leader would otherwise repeat it after every heartbeat. */
const NO_ROOM_PAUSE_MS = 1_000;

/**
 * Writes a snapshot from the leader to the storage as one stream, chunk by chunk. It handles one transfer at
 * a time. Unwritten chunks are buffered, but the core supplies only one at a time.
 */
export class SnapshotReceiver {
  readonly #snapshots: Pick<SnapshotStorage, 'write'>;
  readonly #actions: SnapshotReceiverActions;
  readonly #pause: Timer;
  /** The latest snapshot that had no room. Its repeated transfers report no further failures. */
  #withoutRoom: SnapshotMeta | null = null;
  #current: { readonly transferId: RequestId; readonly channel: ChunkChannel } | null = null;

  constructor(snapshots: Pick<SnapshotStorage, 'write'>, clock: Clock, actions: SnapshotReceiverActions) {
    this.#pause = new Timer(clock);
    this.#snapshots = snapshots;
    this.#actions = actions;
  }

  receive({ transferId, snapshot, offset, data }: ReceiveSnapshotEffect): void {
    if (offset === 0) this.#begin(transferId, snapshot);
    if (this.#current === null || !sameRequest(this.#current.transferId, transferId)) return;
    const { channel } = this.#current;
    const end = offset + data.length;
    channel.push(data, () => {
      if (this.#current?.channel === channel) this.#actions.written(transferId, end);
    });
    if (end === snapshot.size) channel.end();
  }

  abandon(transferId: RequestId): void {
    if (this.#current !== null && sameRequest(this.#current.transferId, transferId)) this.stop();
  }

  /** Aborts the transfer in progress, if there is one. */
  stop(): void {
    this.#pause.stop();
    this.#current?.channel.abort(new Error('the transfer of this snapshot was abandoned'));
    this.#current = null;
  }

  #begin(transferId: RequestId, snapshot: SnapshotMeta): void {
    this.stop();
    const channel = new ChunkChannel();
    this.#current = { transferId, channel };
    const { index, term, configuration, size, digest } = snapshot;
    this.#snapshots.write({ index, term, configuration }, channel, { size, digest }).then(
      (meta) => {
        if (this.#finishIfCurrent(channel)) this.#actions.stored(transferId, meta);
      },
      (error: unknown) => {
        if (!this.#finishIfCurrent(channel)) return;
        if (error instanceof SnapshotMismatch) {
          this.#actions.failed(snapshot, error);
          this.#actions.discarded(transferId);
        } else if (isDiskFull(error)) this.#onNoRoom(transferId, snapshot, error);
        else this.#actions.storageFailed(error);
      },
    );
  }

  #onNoRoom(transferId: RequestId, snapshot: SnapshotMeta, error: unknown): void {
    const isRepeated = this.#withoutRoom !== null && sameSnapshot(this.#withoutRoom, snapshot);
    this.#withoutRoom = snapshot;
    this.#pause.start(NO_ROOM_PAUSE_MS, () => this.#actions.discarded(transferId));
    if (!isRepeated) this.#actions.failed(snapshot, error);
  }

  /**
   * Ends the incoming snapshot transfer that uses `channel`, if it is still the current one.
   *
   * @returns False if that transfer was abandoned in the meantime, so its outcome must be ignored.
   */
  #finishIfCurrent(channel: ChunkChannel): boolean {
    if (this.#current?.channel !== channel) return false;
    this.#current = null;
    return true;
  }
}
