import { sameRequest } from '../../common/requests/request.ts';
import type { ReceiveSnapshotEffect } from '../../raft/effect.ts';
import type { RequestId } from '../../raft/identity.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import type { SnapshotStorage } from '../../storage/contract.ts';
import { SnapshotMismatch } from '../../storage/errors.ts';
import { ChunkChannel } from './chunk-channel.ts';

/** Callbacks that report the progress and outcome of an incoming snapshot transfer. */
export interface SnapshotReceiverActions {
  written(transferId: RequestId, offset: number): void;
  stored(transferId: RequestId, meta: SnapshotMeta): void;
  /** Called when the received data does not match the size or digest that the leader announced. */
  failed(transferId: RequestId, snapshot: SnapshotMeta, error: unknown): void;
  storageFailed(error: unknown): void;
}

/**
 * Writes a snapshot from the leader to the storage as one stream, chunk by chunk. It handles one transfer at
 * a time. Unwritten chunks are buffered, but the core supplies only one at a time.
 */
export class SnapshotReceiver {
  readonly #snapshots: Pick<SnapshotStorage, 'write'>;
  readonly #actions: SnapshotReceiverActions;
  #current: { readonly transferId: RequestId; readonly channel: ChunkChannel } | null = null;

  constructor(snapshots: Pick<SnapshotStorage, 'write'>, actions: SnapshotReceiverActions) {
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
        if (error instanceof SnapshotMismatch) this.#actions.failed(transferId, snapshot, error);
        else this.#actions.storageFailed(error);
      },
    );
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
