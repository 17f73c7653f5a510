import { sizes } from '../../../platform/sizes.ts';
import type { Compressor, Work } from '../../../platform/work.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { CompressBody } from './block.ts';
import type { CodecName } from './block-header.ts';

/** The factor by which the compression backoff grows with each poor result. */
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

  constructor(codec: CodecName, work: Work) {
    this.#codec = codec;
    this.#compressor = codec === 'none' ? null : work[codec];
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
    if (raw.length < sizes.compressFromBytes) return null;
    const backoff = this.#backoffOf(group);
    if (backoff.skipBytes > 0) {
      backoff.skipBytes -= raw.length;
      return null;
    }
    const body = await compressor.compress(raw);
    if (body.length <= raw.length * sizes.compressedShareMax) {
      backoff.skipFactor = 1;
      return { codec: this.#codec, body };
    }
    backoff.skipFactor = Math.min(sizes.compressionSkipFactorMax, backoff.skipFactor * SKIP_FACTOR_STEP);
    backoff.skipBytes = backoff.skipFactor * raw.length;
    return null;
  }

  #backoffOf(group: GroupId): Backoff {
    return this.#backoffs.getOrInsertComputed(group, () => ({ skipBytes: 0, skipFactor: 1 }));
  }
}
