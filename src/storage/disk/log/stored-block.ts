import { sizes } from '../../../platform/sizes.ts';
import type { Work } from '../../../platform/work.ts';
import type { Entry, Index } from '../../../raft/log/entry.ts';
import { BlockDamaged } from '../../block-damaged.ts';
import type { Backend, BlockLocation } from '../backends/backend.ts';
import { bodyIsIntact, isIntactBlock, readEntries } from '../format/block.ts';
import type { BlockHeader } from '../format/block-header.ts';
import type { LiveBlock } from './live-blocks.ts';

/** The header and location of a block that was intact when it was scanned or written. */
export interface StoredBlock {
  readonly header: BlockHeader;
  readonly location: BlockLocation;
}

/** The backend that a block is read from, and the codecs that decompress it. */
export interface BlockReader {
  readonly backend: Backend;
  readonly work: Work;
}

/**
 * Reads, verifies and decodes a block's entries. The block may have been damaged since it was scanned or
 * written.
 *
 * @param prefetched - The block's bytes, if they were already read together with other blocks.
 * @throws Error if the block is unreadable, corrupt or undecodable. An unreadable or corrupt block is also
 *   flagged, so that the next open checks it again.
 */
export async function entriesOf(
  block: StoredBlock,
  { backend, work }: BlockReader,
  prefetched?: Buffer,
): Promise<Entry[]> {
  const isIntact = (found: Buffer): boolean => bodyIsIntact(block.header, found);
  const bytes =
    prefetched !== undefined && isIntact(prefetched) ? prefetched : await bytesOf(block, backend, isIntact);
  return readEntries(block.header, bytes, work);
}

/**
 * Verifies a block's header and body on disk.
 *
 * @throws Error if the block is unreadable or corrupt. The block is then flagged, so that the next open
 *   checks it again.
 */
export async function checkBlock(block: StoredBlock, backend: Backend, seed: number): Promise<void> {
  await bytesOf(block, backend, (found) => isIntactBlock(block, found, seed));
}

async function bytesOf(
  { location }: StoredBlock,
  backend: Backend,
  isIntact: (bytes: Buffer) => boolean,
): Promise<Buffer> {
  try {
    const bytes = await backend.read(location);
    if (isIntact(bytes)) return bytes;
  } catch (error) {
    await backend.flagDamaged(location);
    throw error;
  }
  await backend.flagDamaged(location);
  throw new BlockDamaged('the block checksum does not match');
}

/**
 * Prefetches the first blocks that hold entries `from` .. `to`, by number. A single sequential writer produces
 * one block per entry, and reading a million blocks one by one takes minutes. Errors are not reported here:
 * the caller reads any missing or corrupt block again individually, and gets the error then.
 *
 * @param find - Returns the block piece that holds an entry.
 */
export async function readAhead(
  find: (index: Index) => LiveBlock<StoredBlock> | null,
  { from, to, bytesMax }: { readonly from: Index; readonly to: Index; readonly bytesMax: number },
  backend: Pick<Backend, 'readTogether'>,
): Promise<ReadonlyMap<number, Buffer>> {
  const blocks: StoredBlock[] = [];
  let bytes = 0;
  for (let piece = find(from); piece !== null; piece = find(piece.lastIndex + 1)) {
    bytes += piece.block.header.bodyLength;
    if (bytes > bytesMax) break;
    blocks.push(piece.block);
    if (piece.lastIndex >= to || blocks.length >= sizes.readAheadBlocksMax) break;
  }
  if (blocks.length < 2) return new Map();
  const found = await backend.readTogether(blocks.map(({ location }) => location)).catch(() => []);
  return new Map(found.map((one, position) => [(blocks[position] as StoredBlock).header.number, one]));
}
