import type { Compressor, Work } from '../../../platform/work.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { CompressBody } from './block.ts';
import type { CodecName } from './block-header.ts';

/**
 * Block bodies smaller than this are stored uncompressed. gzip takes 15 to 25 µs for anything up to 4 KiB, so
 * below 1 KiB it saves at most 12 bytes per microsecond, while the disk writes more than 100.
 */
const COMPRESS_FROM_BYTES = 1024;
/**
 * The limit of the compression backoff. After a block body compresses poorly, its group's next bytes are
 * stored uncompressed: 4 times that body's size, then 16 times after another failure, and at most 64 times.
 */
const SKIP_FACTOR_MAX = 64;
const SKIP_FACTOR_STEP = 4;

/**
 * The compression backoff state of one group. It is kept per group because a group's commands tend to be
 * similar.
 */
interface Backoff {
  /**
   * How many more bytes of the group's log blocks are stored uncompressed, after one compressed poorly,
   * before compression is tried again.
   */
  skipBytes: number;
  /**
   * After a log block compresses poorly, compression is skipped for this multiple of the block's size. The
   * factor grows with each poor result, and is reset to 1 when a block compresses well.
   */
  skipFactor: number;
}

/**
 * Decides which block bodies of a shard are compressed. A body that does not shrink by at least an eighth is
 * stored uncompressed, and its group then skips compression with exponential backoff. For incompressible
 * data, only about 1/64 of the bytes go through the compressor.
 */
export class Compression {
  readonly #codec: CodecName;
  readonly #compressor: Compressor | null;
  readonly #backoffs = new Map<GroupId, Backoff>();

  /** @throws Error if the platform does not provide the codec. */
  constructor(codec: CodecName, work: Work) {
    this.#codec = codec;
    this.#compressor = codec === 'none' ? null : work[codec];
    if (codec !== 'none' && this.#compressor === null)
      throw new Error(`the ${codec} codec is not available on this platform`);
  }

  /** Returns the compression function for a group, or null if compression is disabled. */
  of(group: GroupId): CompressBody | null {
    const compressor = this.#compressor;
    return compressor === null ? null : (raw) => this.#compress(group, compressor, raw);
  }

  forget(group: GroupId): void {
    this.#backoffs.delete(group);
  }

  async #compress(group: GroupId, compressor: Compressor, raw: Buffer): ReturnType<CompressBody> {
    if (raw.length < COMPRESS_FROM_BYTES) return null;
    const backoff = this.#backoffOf(group);
    if (backoff.skipBytes > 0) {
      backoff.skipBytes -= raw.length;
      return null;
    }
    const body = await compressor.compress(raw);
    if (body.length * 8 <= raw.length * 7) {
      backoff.skipFactor = 1;
      return { codec: this.#codec, body };
    }
    backoff.skipFactor = Math.min(SKIP_FACTOR_MAX, backoff.skipFactor * SKIP_FACTOR_STEP);
    backoff.skipBytes = backoff.skipFactor * raw.length;
    return null;
  }

  #backoffOf(group: GroupId): Backoff {
    let backoff = this.#backoffs.get(group);
    if (backoff === undefined) {
      backoff = { skipBytes: 0, skipFactor: 1 };
      this.#backoffs.set(group, backoff);
    }
    return backoff;
  }
}
