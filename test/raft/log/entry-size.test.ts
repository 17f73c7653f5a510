import { expect, test } from 'vitest';
import { encodeEntryPayload } from '../../../src/raft/log/entry-codec.ts';
import { entryBytes, entryMemoryBytes } from '../../../src/raft/log/entry-size.ts';
import { ChangingCluster } from '../changing-cluster.ts';
import { command, configurationEntry, votersOf } from '../sample-log.ts';

test('the size of an entry is its payload plus a fixed overhead, also for a configuration entry', () => {
  const bootstrapEntry = configurationEntry(votersOf('n1', 'n2'));
  expect(entryBytes(command(1, 1, 'four'))).toBe(20);
  expect(entryBytes({ kind: 'noop', index: 2, term: 1 })).toBe(16);
  expect(entryBytes(bootstrapEntry)).toBe(16 + encodeEntryPayload(bootstrapEntry).length);
  expect(entryMemoryBytes(bootstrapEntry)).toBe(448 + entryBytes(bootstrapEntry));
});

test('a lagging member receives configuration entries in messages of at most messageBytesMax', () => {
  const cluster = new ChangingCluster('abc', '', { messageBytesMax: 10_000 }).ledBy('a', 300);
  cluster.crash('c');
  for (let count = 0; count < 100; count += 1) {
    const metadata = { text: `${count}`.padEnd(900, 'x') };
    expect(cluster.change('a', { update: [{ id: 'a', metadata }] }).accepted).toBe(true);
    cluster.settle();
  }
  cluster.start('c');
  let largest = 0;
  cluster.run(20_000, ({ message }) => {
    if (message.kind !== 'AppendEntries') return true;
    largest = Math.max(
      largest,
      message.entries.reduce((sum, entry) => sum + encodeEntryPayload(entry).length, 0),
    );
    return true;
  });
  expect(largest).toBeGreaterThan(5_000);
  expect(largest).toBeLessThanOrEqual(10_000);
  expect(cluster.core('c').state.log.lastIndex).toBe(cluster.core('a').state.log.lastIndex);
});
