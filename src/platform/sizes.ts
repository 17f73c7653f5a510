/**
 * The sizes of batches and buffers that a short simulation would never fill. The library only reads them. The
 * simulator overwrites them with small values while it runs a scenario with `cluster.sizes: small` or `tiny`.
 *
 * A size belongs here only if it affects no stored format and no call's result. It can change at any `await`,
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
  /** An archive begins a new file of entries at this size, and takes no new backup for fewer bytes of them. */
  archiveFileBytes: 16 * 1024 * 1024,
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
  /**
   * Block bodies smaller than this are stored uncompressed. gzip takes 15 to 25 µs for anything up to 4 KiB, so
   * below 1 KiB it saves at most 12 bytes per microsecond, while the disk writes more than 100.
   */
  compressFromBytes: 1024,
  /** A block body is stored compressed only if it shrinks to this share of its size. */
  compressedShareMax: 7 / 8,
  /**
   * After a block body compresses poorly, its group's next bytes are stored uncompressed: at most this multiple
   * of that body's size.
   */
  compressionSkipFactorMax: 64,
  /**
   * The largest buffer that is reused for the blocks of a commit. It fits a nearly full batch (256 KiB) plus
   * the largest write of several entries (1 MiB). Only a single large entry needs more.
   */
  commitArenaBytesMax: 1536 * 1024,
  /**
   * The largest commit (synced write) for which file space is preallocated with zeros. Preallocation makes
   * syncs cheaper but writes each byte twice, which for larger commits would cancel the gain.
   */
  preallocatingCommitBytesMax: 32 * 1024,
  /**
   * The largest gap between two blocks that are still fetched with a single read. Reading through a larger gap
   * takes longer than a second read.
   */
  readGapBytesMax: 64 * 1024,
  /** A storage asks for snapshots once its logs together index more blocks than this, at 100 to 150 bytes each. */
  indexedBlocksMax: 256 * 1024,
  /** A search for segment files to reclaim is followed by a pause if it examined more logs than this. */
  unpacedReclaimLogsMax: 100,
  /**
   * The approximate limit on the bytes copied out of old segment files in one call of `reclaimFiles`. The
   * copies take disk space, which may be scarce, until the old files are deleted.
   */
  reclaimPassBytes: 16 * 1024 * 1024,
  /**
   * A deleted log keeps its metadata until the last segment with one of its blocks is deleted. So that these
   * logs do not pile up, the last segment is ended early once it holds this many for each segment of the shard.
   * The threshold grows with the segments, in case the ended ones cannot be reclaimed.
   */
  droppedLogsPerSegment: 16,
  /**
   * Each deleted log makes a segment count as this much larger when files are chosen for reclaiming. An eighth
   * of it is the most live data that is copied for the sake of one deleted log.
   */
  droppedLogAllowanceBytes: 128 * 1024,
  /** The most keys that are deleted in one batch when a LevelDB shard is erased. */
  eraseBatchKeys: 1000,
  /**
   * A manual LevelDB compaction is requested each time this many bytes have been written. Under steady writes
   * LevelDB reclaims deleted data late, but compacting more often would rewrite live data for little gain.
   */
  levelCompactionBytes: 32 * 1024 * 1024,
  /**
   * LevelDB's space for a deleted log with at least this many blocks is freed at once, by a manual compaction.
   */
  largeLogBlocks: 128,
  /**
   * A snapshot's content is checksummed in pieces of this size, and a whole piece is read to verify any part of
   * it. At 4 bytes per checksum, a 1 GiB snapshot needs 64 KiB of memory.
   */
  snapshotPieceBytes: 64 * 1024,
  /** The storage verifies or copies a whole file, snapshot or log in pieces of this size. */
  sequentialReadBytes: 1024 * 1024,
  /** The most blocks that a read prefetches. It bounds the heap, since all groups of a host may replay their logs at once. */
  readAheadBlocksMax: 128,
  /**
   * The average payload size above which a message's payloads are written to the socket as separate buffers
   * instead of being copied into one. Writing one more buffer costs about as much as copying this many bytes.
   */
  separatePayloadBytes: 16 * 1024,
  /** A `ByteWriter` releases a buffer that has grown beyond this size when it is cleared. */
  writerKeptBytesMax: 1024 * 1024,
  /** The initial capacity of a `ByteWriter`. */
  writerBufferBytes: 8 * 1024,
  /**
   * The number of encoded routes (cluster, group, sender and recipient) cached per sender, at least 2. Routes
   * beyond it are encoded again when needed.
   */
  cachedRoutesMax: 16,
  /** The number of slots in the cache of decoded strings. It is a power of two. */
  stringCacheSlots: 4096,
  /** Beyond this number, a transport forgets the refusal that has not recurred for the longest time. */
  trackedRefusalsMax: 256,
  /**
   * The number of distinct transport events that are remembered in order to suppress their repeats. Beyond this
   * number the oldest is evicted, so its next repeat is emitted.
   */
  trackedEventsMax: 256,
  /** The buffer of a partly received frame grows faster once this many bytes have arrived. */
  frameFastGrowthBytes: 8 * 1024,
  /** Beyond this size, the buffer of a partly received frame only doubles. */
  frameFastGrowthBytesMax: 2 * 1024 * 1024,
};

export type Sizes = Readonly<typeof sizes>;
