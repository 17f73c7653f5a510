import { scalingSnapshotPolicy } from 'kontiki';
import { connectRouter } from 'kontiki/client';
import { expect, it } from 'vitest';

// These functions store nothing themselves, but decide where data is stored. The expected values are those of 0.2.0.

it('a router maps each key to the group that has its data', async () => {
  const router = connectRouter({ members: ['n1=127.0.0.1:1'], groups: ['a', 'b', 'c', 'd'] });
  const keys = ['', 'Zürich', '\u{1f6f6}', ...Array.from({ length: 13 }, (_, at) => `customer-${at}`)];
  expect(keys.map((key) => router.groupOf(key)).join('')).toBe('bdabccacbdaacbcb');
  await router.close();
});

// A replica can repair a damaged snapshot from a peer only if both took theirs at the same entry.
it('the scaling policy takes snapshots at the same entries in every release', () => {
  const { due, keepEntries } = scalingSnapshotPolicy();
  const entry = { entriesSince: 1, bytesSince: 2 ** 20, entryBytes: 2 ** 20 };
  const indexes = Array.from({ length: 1_000 }, (_, at) => at + 1);
  const chosen = [0, 2 ** 26].map((snapshotBytes) =>
    indexes.filter((index) => due({ ...entry, index, snapshotBytes })),
  );
  expect(keepEntries).toBe(1000);
  expect(chosen).toEqual([
    [
      13, 34, 47, 68, 81, 89, 102, 123, 136, 157, 178, 191, 212, 225, 233, 246, 267, 280, 301, 322, 335, 356,
      369, 390, 411, 424, 445, 458, 466, 479, 500, 513, 534, 555, 568, 589, 602, 610, 623, 644, 657, 678, 691,
      699, 712, 733, 746, 767, 788, 801, 822, 835, 843, 856, 877, 890, 911, 932, 945, 966, 979, 1000,
    ],
    [
      34, 68, 89, 123, 178, 212, 233, 267, 301, 322, 356, 411, 445, 466, 500, 534, 555, 589, 610, 644, 678,
      699, 733, 788, 822, 843, 877, 911, 932, 966,
    ],
  ]);
});
