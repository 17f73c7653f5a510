/**
 * The sizes of batches and buffers that a short simulation would never fill. The library only reads them. The
 * simulator overwrites them with small values while it runs a scenario with `cluster.sizes: small`.
 *
 * A size belongs here only if it affects no stored format and no result. It can change at any `await`,
 * because simulations can share a thread.
 */
export const sizes = {
  /** A socket that buffers this much gets no more of its send queue until it has drained. */
  socketBatchBytes: 256 * 1024,
  /**
   * Frames of this size or more are written to the socket at once, instead of being batched with later
   * frames. Producing that much data takes longer than a separate write, so batching would save little.
   */
  socketFlushBytes: 8 * 1024,
  /**
   * Once this many buffers at the front of the send queue have been written, they are removed from its array.
   */
  socketWrittenSlotsMax: 1024,
  /**
   * The maximum size of a frame that combines several client-protocol messages. It is below the frame size
   * limit of every node, so the receiver always accepts such a batch.
   */
  channelBatchBytesMax: 64 * 1024,
  /** A channel that holds this much unsent data gets no further answer. */
  queuedAnswerBytesMax: 4 * 1024 * 1024,
  /**
   * Further events are sent while the channel's queue holds at most this much up to the end of the last ones.
   */
  queuedEventBytesMax: 256 * 1024,
  /** The most messages with events that one turn sends on a channel whose queue drains at once. */
  turnEventMessagesMax: 8,
  /** The number of a client's queries that start in the first turn of a burst. */
  firstTurnQueries: 8,
  /**
   * A follower defers applying a batch of at least this many committed entries to the end of the event-loop
   * turn, so that the disk write of newly received entries can start first. A smaller batch is applied at
   * once, because that takes about as long as deferring it would.
   */
  deferApplyEntriesMin: 16,
  /** The most entries that are considered for one response to a repair request, however small they are. */
  repairEntriesMax: 4096,
  /** A backup reads its snapshot in chunks of this size. */
  backupChunkBytes: 1024 * 1024,
  /** The most groups that a host announces in one message. */
  announcedGroupsMax: 500,
  /**
   * The approximate limit on the bytes written with one sync, so that a long write queue does not turn into
   * one long sync.
   */
  syncBatchBytes: 256 * 1024,
  /**
   * How many bytes of entries are copied out of old segment files with one sync. It matches the size of a
   * normal write batch, so that queued writes are not delayed for long.
   */
  reclaimBatchBytes: 256 * 1024,
  /** The part of a segment file that a scan keeps in memory. */
  segmentWindowBytes: 16 * 1024 * 1024,
  /** A scan searches damaged or unwritten parts of a segment file in pieces of this size. */
  segmentSearchBytes: 64 * 1024,
  /** The initial capacity of the buffer for a segment's block headers. */
  headerBufferBytes: 4096,
  /** The maximum size of a single read that fetches several nearby blocks. */
  readSpanBytesMax: 1024 * 1024,
  /**
   * A snapshot is synced each time this many bytes are written, because one sync of gigabytes would delay the
   * log's syncs.
   */
  snapshotSyncBytes: 32 * 1024 * 1024,
  /**
   * A LevelDB scan reads few rows at first, because many ranges are left early, and twice as many at each
   * further step.
   */
  firstScanRows: 16,
  /** The most rows that a restore writes to LevelDB in one batch. */
  restoreBatchRows: 4096,
  /** The number of the node's records that are read from LevelDB at once. */
  recordsPerRead: 1000,
  /**
   * A job of the coordination store runs without yielding up to this size, which takes a few milliseconds.
   */
  coordinationWorkAtOnce: 4096,
  /** The number of changes that a read at an earlier revision examines in one step. */
  undoStepChanges: 128,
};

export type Sizes = Readonly<typeof sizes>;
