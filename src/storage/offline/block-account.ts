import { type BlockHeader, type CodecName, headerLength } from '../disk/block-header.ts';
import type { Finding } from './finding.ts';
import type { JudgedGroup, StoppedDirectory } from './stopped-directory.ts';

/** Statistics on one group's intact blocks, including those that are no longer part of the log. */
export interface BlockAccount {
  readonly count: number;
  readonly entries: number;
  /** The total size on disk, including headers. */
  readonly bytes: number;
  readonly codecs: readonly CodecAccount[];
}

export interface CodecAccount {
  readonly codec: CodecName;
  readonly blocks: number;
  /** The total size of the block bodies as stored. `rawBytes` is their size without compression. */
  readonly storedBytes: number;
  readonly rawBytes: number;
}

export function accountOfBlocks({ group, shard }: JudgedGroup): BlockAccount {
  const headers = shard.found.wholeOf(group).map(({ header }) => header);
  const sum = (of: readonly BlockHeader[], value: (header: BlockHeader) => number): number =>
    of.reduce((total, header) => total + value(header), 0);
  const codecs = [...new Set(headers.map(({ codec }) => codec))].sort();
  return {
    count: headers.length,
    entries: sum(headers, ({ entryCount }) => entryCount),
    bytes: sum(headers, ({ runs, bodyLength }) => headerLength(group, runs.length) + bodyLength),
    codecs: codecs.map((codec) => {
      const those = headers.filter((header) => header.codec === codec);
      return {
        codec,
        blocks: those.length,
        storedBytes: sum(those, ({ bodyLength }) => bodyLength),
        rawBytes: sum(those, ({ rawLength }) => rawLength),
      };
    }),
  };
}

/** Returns a finding for each of a group's blocks that is identifiable but torn or corrupt. */
export function brokenBlocks({ group, shard, floor }: JudgedGroup): Finding[] {
  return shard.found.of(group).flatMap((block): Finding[] => {
    if (block.intact) return [];
    const { number, torn } = block;
    const at = { shard: shard.number, group, blocks: { from: number, to: number } };
    const isDead = number < (floor?.lowestNumber ?? 0);
    const changed = `block ${number} was corrupted after it was written`;
    return torn
      ? [{ kind: 'note', ...at, what: `block ${number} was left incomplete by an interrupted write` }]
      : [{ kind: 'damage', ...at, what: isDead ? `${changed}; it is no longer part of the log` : changed }];
  });
}

/** Decodes every intact block of a group, and returns a finding for each one that fails. */
export async function undecodableBlocks(stopped: StoppedDirectory, judged: JudgedGroup): Promise<Finding[]> {
  const { group, shard } = judged;
  const findings: Finding[] = [];
  const blocks = shard.found.wholeOf(group);
  for (const [done, block] of blocks.entries()) {
    stopped.step({ doing: `decoding blocks of group ${group}`, done, all: blocks.length });
    try {
      await stopped.entriesOf(shard, block);
    } catch (error) {
      const { number, firstIndex, entryCount } = block.header;
      const entries = { from: firstIndex, to: firstIndex + entryCount - 1 };
      const why = error instanceof Error ? error.message : String(error);
      findings.push({
        kind: 'damage',
        shard: shard.number,
        group,
        blocks: { from: number, to: number },
        entries,
        what: `block ${number} (entries ${entries.from} to ${entries.to}) cannot be decoded: ${why}`,
      });
    }
  }
  return findings;
}
