import type { Index } from '../../../raft/log/entry.ts';
import type { Backend } from '../backends/backend.ts';
import type { LiveBlock } from './live-blocks.ts';
import type { StoredBlock } from './stored-block.ts';

/**
 * Prefetches the blocks that hold entries `from` .. `to` with one read. A single sequential writer produces
 * one block per entry, and reading a million blocks one by one takes minutes. Errors are not reported here:
 * the caller reads any missing or corrupt block again individually, and gets the error then.
 *
 * @param find - Returns the block piece that holds an entry.
 */
export async function readAhead(
  find: (index: Index) => LiveBlock<StoredBlock> | null,
  { from, to, bytesMax }: { readonly from: Index; readonly to: Index; readonly bytesMax: number },
  backend: Pick<Backend, 'readTogether'>,
): Promise<ReadonlyMap<StoredBlock, Buffer>> {
  const blocks: StoredBlock[] = [];
  let bytes = 0;
  for (let piece = find(from); piece !== null; piece = find(piece.lastIndex + 1)) {
    bytes += piece.block.header.bodyLength;
    if (bytes > bytesMax) break;
    blocks.push(piece.block);
    if (piece.lastIndex >= to) break;
  }
  if (blocks.length < 2) return new Map();
  const found = await backend.readTogether(blocks.map(({ location }) => location)).catch(() => []);
  return new Map(found.map((one, position) => [blocks[position] as StoredBlock, one]));
}
