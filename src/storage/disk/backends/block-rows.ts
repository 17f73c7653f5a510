import type { TermRun } from '../../../raft/log/entry.ts';
import type { StoredBlock } from '../log/stored-block.ts';
import { PackedList, type RowFormat } from '../packed-list.ts';
import type { ScannedBlock } from './backend.ts';

/** A block's header and location. As objects, they would take 0.5 kB of heap for each write to the log. */
export const blockRow: RowFormat<StoredBlock> = {
  width: 22,
  write: ({ header, location }) => [
    header.firstIndex,
    // Nearly every block has one run, which its term describes.
    header.runs.length === 1 ? header.runs[0]?.term : header.runs.length === 0 ? noRuns : header.runs,
    header.group,
    header.number,
    header.entryCount,
    header.predecessor.number,
    header.predecessor.index,
    header.predecessor.term,
    header.hardStateTerm,
    header.durableNumber,
    header.voidFrom,
    header.repairs,
    header.hasConfiguration,
    header.commitOffset,
    header.codec,
    header.bodyLength,
    header.rawLength,
    header.bodyChecksum >>> 16,
    header.bodyChecksum & 0xffff,
    location.container,
    location.offset,
    location.length,
  ],
  read(next) {
    const firstIndex = next<number>();
    const runs = next<number | readonly TermRun[]>();
    return {
      header: {
        group: next(),
        number: next(),
        firstIndex,
        entryCount: next(),
        runs: typeof runs === 'number' ? [{ term: runs, firstIndex }] : runs,
        predecessor: { number: next(), index: next(), term: next() },
        hardStateTerm: next(),
        durableNumber: next(),
        voidFrom: next(),
        repairs: next(),
        hasConfiguration: next(),
        commitOffset: next(),
        codec: next(),
        bodyLength: next(),
        rawLength: next(),
        bodyChecksum: next<number>() * 0x10000 + next<number>(),
      },
      location: { container: next(), offset: next(), length: next() },
    };
  },
};

const noRuns: readonly TermRun[] = [];

const scannedRow: RowFormat<ScannedBlock> = {
  width: 1 + blockRow.width,
  write: (block) => (block.intact ? [0, ...blockRow.write(block)] : [block]),
  read: (next) => next<ScannedBlock | 0>() || { intact: true, ...blockRow.read(next) },
};

export function scannedBlocks(blocks?: Iterable<ScannedBlock>): PackedList<ScannedBlock> {
  return new PackedList(scannedRow, blocks);
}
