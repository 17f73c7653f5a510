import type { Index, Term } from '../../raft/log/entry.ts';
import type { Draft } from './batch.ts';
import { type BlockPlace, type SealedBlock, seal } from './block.ts';
import type { GroupLog } from './group-log.ts';

/** A block of a commit, and whose it is. */
export interface NextBlock {
  readonly log: GroupLog;
  readonly block: SealedBlock;
}

/** Makes each packed draft the next block of its log, which ends with it from now on. In turn. */
export function sealDrafts(drafts: readonly Draft[], seed: number): NextBlock[] {
  const sealed: NextBlock[] = [];
  let commitOffset = 0;
  for (const { log, firstIndex, entries, body } of drafts) {
    if (firstIndex === null) continue;
    if (body === null) throw new Error(`a block of group ${log.group} was to be sealed before it was packed`);
    const place = placeOf(log, { firstIndex, repairs: false, commitOffset });
    const block = seal(place, body, seed);
    const last = entries.at(-1);
    const index = last?.index ?? firstIndex - 1;
    log.nextNumber += 1;
    log.end = { number: place.number, index, term: last?.term ?? termBefore(log, firstIndex) };
    sealed.push({ log, block });
    commitOffset += block.bytes.length;
  }
  return sealed;
}

/** Of the log's next block. */
export function placeOf(
  log: GroupLog,
  { firstIndex, repairs, commitOffset }: Pick<BlockPlace, 'firstIndex' | 'repairs' | 'commitOffset'>,
): BlockPlace {
  return {
    group: log.group,
    number: log.nextNumber,
    firstIndex,
    predecessor: log.end,
    hardStateTerm: log.hardState.term,
    durableNumber: log.durableNumber,
    voidFrom: 0,
    repairs,
    commitOffset,
  };
}

export function termBefore(log: GroupLog, index: Index): Term {
  return log.termAt(index - 1) ?? 0;
}
