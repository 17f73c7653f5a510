import type { Scan } from '../../../../src/storage/disk/backends/backend.ts';
import { FilesBackend } from '../../../../src/storage/disk/backends/files.ts';
import { type SealedBlock, sealPlain } from '../../../../src/storage/disk/format/block.ts';
import type { MemoryDisk } from '../memory-disk.ts';

export const seed = 7;

/** Builds a block with one entry, whose index equals the block number. */
export function block(group: string, number: number, payload: Buffer, commitOffset = 0): SealedBlock {
  return sealPlain(
    {
      group,
      number,
      firstIndex: number,
      predecessor: { number: number - 1, index: number - 1, term: number === 1 ? 0 : 1 },
      hardStateTerm: 1,
      durableNumber: number - 1,
      voidFrom: 0,
      repairs: false,
      commitOffset,
      entries: [{ kind: 'command', index: number, term: 1, payload }],
    },
    seed,
  );
}

/** Returns varied non-zero bytes, so that no sector of them looks unwritten. */
export const text = (length: number): Buffer =>
  Buffer.from(Array.from({ length }, (_, i) => 1 + ((i * 37) % 251)));

/** Opens and scans a files backend in `/s`. */
export async function open(
  disk: MemoryDisk,
  segmentBytes = 1e6,
  isFullScan = false,
): Promise<{ backend: FilesBackend; scan: Scan }> {
  await disk.makeDirectory('/s');
  const backend = new FilesBackend(disk, '/s', seed, segmentBytes);
  const scan = await backend.scan({ isFullScan });
  await backend.settle();
  return { backend, scan };
}

/** Summarizes each scanned block as its group and number, plus its kind of damage if any, in scan order. */
export const found = ({ blocks }: Scan): string[] =>
  Array.from(blocks, (b) =>
    b.intact ? `${b.header.group}${b.header.number}` : `${b.group}${b.number} ${b.torn ? 'torn' : 'changed'}`,
  );

export const bytesOf = (disk: MemoryDisk, name: string): Buffer =>
  disk.files.get(`/s/${name}`) ?? Buffer.alloc(0);

/** Lists the segment files, without their index files. */
export const segmentsOf = async (disk: MemoryDisk): Promise<string[]> =>
  (await disk.list('/s')).filter((name) => name.endsWith('.blocks'));
