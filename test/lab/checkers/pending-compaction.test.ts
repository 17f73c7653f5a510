import { expect, it } from 'vitest';
import { ShadowState } from '../../../lab/worlds/checkers/shadow-state.ts';
import type { RecoveredLog, StorageIdentity } from '../../../src/storage/index.ts';

const identity = { id: 'n1', incarnation: '0123456789abcdef', boot: 1 } as StorageIdentity;
const logOf = (floor: number, lastIndex: number, damage: unknown = null) =>
  ({
    hardState: { term: 2, votedFor: null },
    floor: { index: floor, term: 2 },
    lastIndex,
    runs: [{ term: 2, firstIndex: floor + 1 }],
    damage,
  }) as unknown as RecoveredLog;

it.each([13, 16])(
  'a damaged log that recovers with floor %i shows whether a pending compaction was durable',
  (floor) => {
    const before = new ShadowState('n1', identity, logOf(13, 24));
    before.write({ writeId: { boot: 1, sequence: 1 }, entries: [], floor: { index: 16, term: 2 } } as never);
    const recovered = logOf(floor, 21, { holes: [{ from: 22, to: 22 }], end: { index: 24, term: 2 } });
    const after = new ShadowState('n1', identity, recovered);
    before.carryOverTo(after, recovered);
    expect([after.expected.floorIndex, after.expected.lastIndex]).toEqual([floor, 24]);
  },
);
