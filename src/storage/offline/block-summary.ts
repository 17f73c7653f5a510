import { messageOf } from '../../platform/thrown-value.ts';
import { type BlockHeader, type CodecName, headerLength } from '../disk/format/block-header.ts';
import type { Finding } from './finding.ts';
import type { ClassifiedGroup, StoppedDirectory } from './stopped-directory.ts';

/** Statistics on one group's intact blocks, including those that are no longer part of the log. */
export interface BlockSummary {
  readonly count: number;
  readonly entries: number;
  /** The total size on disk of the group's intact log blocks, including their headers. */
  readonly bytes: number;
  readonly codecs: readonly CodecSummary[];
}

export interface CodecSummary {
  readonly codec: CodecName;
  readonly blocks: number;
  /** The total size of the block bodies as stored. `rawBytes` is their size without compression. */
  readonly storedBytes: number;
  readonly rawBytes: number;
}

export function summarizeBlocks({ group, shard }: ClassifiedGroup): BlockSummary {
  const headers = shard.found.intactOf(group).map(({ header }) => header);
  const sum = (of: readonly BlockHeader[], value: (header: BlockHeader) => number): number =>
    of.reduce((total, header) => total + value(header), 0);
  const codecs = [...new Set(headers.map(({ codec }) => codec))].sort();
  return {
    count: headers.length,
    entries: sum(headers, ({ entryCount }) => entryCount),
    bytes: sum(headers, ({ runs, bodyLength }) => headerLength(group, runs.length) + bodyLength),
    codecs: codecs.map((codec) => {
      const withCodec = headers.filter((header) => header.codec === codec);
      return {
        codec,
        blocks: withCodec.length,
        storedBytes: sum(withCodec, ({ bodyLength }) => bodyLength),
        rawBytes: sum(withCodec, ({ rawLength }) => rawLength),
      };
    }),
  };
}

/** Returns an inspection finding for each of a group's blocks that is identifiable but torn or corrupt. */
export function brokenBlocks({ group, shard, floor }: ClassifiedGroup): Finding[] {
  return [...shard.found.of(group).filter(({ intact }) => !intact)].flatMap((block): Finding[] => {
    if (block.intact) return [];
    const { number, torn } = block;
    const at = { shard: shard.number, group, blocks: { from: number, to: number } };
    if (torn)
      return [{ kind: 'note', ...at, what: `block ${number} was left incomplete by an interrupted write` }];
    const isDead = number < (floor?.lowestNumber ?? 0);
    const corrupted = `block ${number} was corrupted after it was written`;
    const what = isDead ? `${corrupted}; it is no longer part of the log` : corrupted;
    return [{ kind: 'damage', ...at, what }];
  });
}

/** Decodes every intact block of a group, and returns a finding for each one that fails. */
export async function undecodableBlocks(
  stopped: StoppedDirectory,
  classified: ClassifiedGroup,
): Promise<Finding[]> {
  const { group, shard } = classified;
  const findings: Finding[] = [];
  const blocks = shard.found.intactOf(group);
  for (const [done, block] of blocks.entries()) {
    stopped.step({ doing: `decoding blocks of group ${group}`, done, all: blocks.length });
    try {
      await stopped.entriesOf(shard, block);
    } catch (error) {
      const { number, firstIndex, entryCount } = block.header;
      const entries = { from: firstIndex, to: firstIndex + entryCount - 1 };
      const why = messageOf(error);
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
