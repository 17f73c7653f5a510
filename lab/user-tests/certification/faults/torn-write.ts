import { type FileChange, withChange, withWrite } from '../disk-model/model-file.ts';

/** The size of a sector, the unit that a disk writes atomically. */
export const SECTOR_BYTES = 512;
/**
 * When power loss interrupts a write of up to this many sectors, every subset of its sectors is tried as the
 * part that reached the disk. For a larger write, the subsets tried are each prefix, each single sector, and
 * all sectors but one.
 */
const EVERY_SUBSET_UP_TO = 3;

/**
 * Returns the contents that a file could have after a power loss during one unsynced change. The first has
 * none of the change, the last has all of it, and the others have a part. Any subset of a write's sectors may
 * reach the disk. If the write extends the file, the new length may become durable before the data, which
 * then reads as zeros, or the file may end anywhere within the new bytes.
 */
export function outcomesOf(bytes: Uint8Array, change: FileChange): Uint8Array[] {
  if (change.kind === 'resize') return [bytes, withChange(bytes, change)];
  const { offset, data } = change;
  const end = offset + data.length;
  const sectors = sectorsOf(offset, data);
  const outcomes = [bytes];
  for (const kept of subsets(sectors.length)) {
    let torn = bytes;
    for (const position of kept) {
      const sector = sectors[position];
      if (sector !== undefined) torn = withWrite(torn, sector.offset, sector.data);
    }
    outcomes.push(torn);
    if (end > torn.length) outcomes.push(withChange(torn, { kind: 'resize', length: end, number: 0 }));
  }
  for (const length of [1, data.length >> 1, data.length - 1]) {
    if (length > 0 && offset + length > bytes.length) {
      outcomes.push(withWrite(bytes, offset, data.subarray(0, length)));
    }
  }
  outcomes.push(withWrite(bytes, offset, data));
  return outcomes;
}

function sectorsOf(offset: number, data: Uint8Array): { offset: number; data: Uint8Array }[] {
  const sectors: { offset: number; data: Uint8Array }[] = [];
  for (let from = 0; from < data.length;) {
    const to = Math.min(data.length, from + SECTOR_BYTES - ((offset + from) % SECTOR_BYTES));
    sectors.push({ offset: offset + from, data: data.subarray(from, to) });
    from = to;
  }
  return sectors;
}

/** Returns subsets of the positions 0 to `count - 1`, starting with the empty set. */
function subsets(count: number): number[][] {
  const positions = Array.from({ length: count }, (_, position) => position);
  if (count <= EVERY_SUBSET_UP_TO) return everySubsetOf(positions);
  const chosen = [[] as number[]];
  for (const position of positions) {
    chosen.push(
      positions.slice(0, position + 1),
      [position],
      positions.filter((other) => other !== position),
    );
  }
  return chosen;
}

/** Returns all subsets of the positions, starting with the empty set and ending with the full set. */
export function everySubsetOf(positions: readonly number[]): number[][] {
  return Array.from({ length: 2 ** positions.length }, (_, bits) =>
    positions.filter((_, at) => (bits >> at) & 1),
  );
}
