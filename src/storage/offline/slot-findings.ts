import type { GroupId } from '../../raft/identity.ts';
import type { DecodedRecord } from '../disk/format/record.ts';
import { hardStateNames } from '../disk/metadata/hard-state-file.ts';
import { SlotFile } from '../disk/metadata/slot-file.ts';
import type { Finding } from './finding.ts';
import { namesIn } from './folder-tree.ts';
import type { StoppedDirectory } from './stopped-directory.ts';

/**
 * Reports missing or damaged copies of the hard states and durability watermarks (each group's highest
 * durable block). Each has two slots on disk, so losing one copy loses no hard state, and at most a
 * watermark's latest update. A record fits in one sector, so a crash does not tear an update.
 */
export async function findingsInSlots(stopped: StoppedDirectory): Promise<Finding[]> {
  const names = (await namesIn(stopped.disk, stopped.directory)) ?? [];
  const missing = [...hardStateNames, 'mark'].filter((name) => !names.includes(name));
  return [
    ...missing.map((file): Finding => ({ kind: 'damage', file, what: `the file ${file} is missing` })),
    ...(missing.some(isHardStateFile) ? [] : await findingsInHardStates(stopped)),
    ...(await findingsInWatermarks(stopped)),
  ];
}

async function findingsInHardStates(stopped: StoppedDirectory): Promise<Finding[]> {
  const [first, second] = [
    await slotsOf(stopped, hardStateNames[0]),
    await slotsOf(stopped, hardStateNames[1]),
  ];
  const findings: Finding[] = [];
  for (let slotIndex = 0; slotIndex < Math.max(first.length, second.length); slotIndex += 1) {
    for (const [file, slot, other] of [
      [hardStateNames[0], first[slotIndex], second[slotIndex]],
      [hardStateNames[1], second[slotIndex], first[slotIndex]],
    ] as const) {
      const why = slot?.kind === 'invalid' ? 'damaged' : isGone(slot, other) ? 'gone' : null;
      if (why !== null)
        findings.push(lostCopy(file, `the copy of term and vote in slot ${slotIndex} is ${why}`, other));
    }
  }
  return findings;
}

/**
 * Whether a blank copy of a hard state was lost rather than never written. Update 1 is written to both files
 * before update 2 is written to either, so it was lost if the other copy has a sequence number above 1.
 */
function isGone(slot: DecodedRecord | undefined, other: DecodedRecord | undefined): boolean {
  if (slot !== undefined && slot.kind !== 'blank') return false;
  return other?.kind === 'value' && (other.value as { readonly number: number }).number > 1;
}

async function findingsInWatermarks(stopped: StoppedDirectory): Promise<Finding[]> {
  const slots = await slotsOf(stopped, 'mark');
  return slots.flatMap((slot, slotIndex) => {
    if (slot.kind !== 'invalid') return [];
    const other = slots[slotIndex % 2 === 0 ? slotIndex + 1 : slotIndex - 1];
    return [lostCopy('mark', `the durability watermark in slot ${slotIndex} is damaged`, other)];
  });
}

function lostCopy(file: string, what: string, other: DecodedRecord | undefined): Finding {
  if (other?.kind !== 'value')
    return { kind: 'damage', file, what: `${file}: ${what}, and there is no other copy` };
  const { group } = other.value as { readonly group: GroupId };
  return { kind: 'damage', file, group, what: `${file}: ${what}; the other copy is intact and is used` };
}

async function slotsOf(stopped: StoppedDirectory, name: string): Promise<readonly DecodedRecord[]> {
  const { file, records } = await SlotFile.open(stopped.disk, `${stopped.directory}/${name}`, stopped.seed);
  const isCutShort = await file.endsInsideSlot().finally(() => file.close());
  // The first write to a slot extends the file, so a power loss can stop it at any byte.
  return isCutShort && records.at(-1)?.kind === 'invalid' ? records.with(-1, { kind: 'blank' }) : records;
}

function isHardStateFile(name: string): boolean {
  return (hardStateNames as readonly string[]).includes(name);
}
