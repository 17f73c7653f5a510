import { expect, it } from 'vitest';
import { LostSnapshots } from '../../../lab/worlds/world/fault-effects/lost-snapshots.ts';
import { Retired } from '../../../src/common/errors.ts';

const stored = (origin) => (lost) =>
  lost.observe('n1', 'default', { kind: 'snapshot-stored', origin, meta: { index: 30 } });
const opened =
  ({ group = 'default', incarnation = 'a', floor = 0, snapshot = null, damage = null } = {}) =>
  (lost) =>
    lost.observe('n1', group, {
      kind: 'opened',
      identity: { incarnation },
      recovered: { floor: { index: floor }, damage },
      snapshot,
    });
const deleted = (machine) => (lost) => lost.onFileDeleted(machine);
const loss = [stored('received'), deleted('n1')];

function explains(events, reason = 'rolled-back') {
  const lost = new LostSnapshots();
  for (const event of [opened(), ...events]) event(lost);
  return lost.explains('n1', new Retired('the replica must rejoin', { reason }));
}

it('a storage that opens without the snapshot that it received explains a rollback, and no other stop', () => {
  expect(explains([...loss, opened()])).toBe(true);
  expect(explains([...loss, opened()], 'quarantined')).toBe(false);
});

it.each([
  ['the replica took the snapshot itself', [stored('taken'), deleted('n1'), opened()]],
  ['the file was deleted on another machine', [stored('received'), deleted('n2'), opened()]],
  ['the storage has stayed open', loss],
  ['only the storage of another group was opened', [...loss, opened({ group: 'other' })]],
  ['the received snapshot is still there', [...loss, opened({ snapshot: { index: 30 } })]],
  ['the log has recorded the floor', [...loss, opened({ floor: 30 })]],
  ['the storage has reported the damage', [...loss, opened({ damage: {} })]],
  ['the replica has since become a new server', [...loss, opened(), opened({ incarnation: 'b' })]],
])('a deleted snapshot does not explain a rollback if %s', (_name, events) => {
  expect(explains(events)).toBe(false);
});
