import { expect, test } from 'vitest';
import { LowDiskSpace } from '../../../../lab/worlds/checkers/liveness/low-disk-space.ts';
import { entryBytes } from '../../../../src/raft/log/entry-size.ts';
import { command, type Stream } from '../stream.ts';
import { violationMessage } from '../violation-message.ts';

const ENTRY = entryBytes(command(1, 1));

/**
 * Runs the checker after the disks of n1 and n2 were filled. The reserve allows two more entries while a disk
 * is nearly full.
 */
function check(feed: (stream: Stream) => Stream): string | null {
  const checker = new LowDiskSpace(8 * ENTRY);
  checker.onInject(['n1', 'n2']);
  return violationMessage(checker, feed);
}

const nearlyFull = (stream: Stream, id: string): Stream => stream.step(id, { term: 1, nearlyFull: true });
const withSpace = (stream: Stream, id: string): Stream => stream.step(id, { term: 1 });

test('the low-disk-space checker passes a run if one replica with a full disk stops accepting entries and later resumes', () => {
  expect(check((stream) => withSpace(nearlyFull(stream.opened('n1'), 'n1'), 'n1').finish())).toBe(null);
});

test('the low-disk-space checker fails a run if no replica with a full disk stops accepting entries', () => {
  expect(check((stream) => withSpace(stream.opened('n1'), 'n1').finish())).toBe(
    'the disk of n1, n2 was filled, but no replica stopped accepting entries',
  );
  expect(check((stream) => withSpace(nearlyFull(stream.opened('n3'), 'n3'), 'n3').finish())).toMatch(
    /no replica stopped/,
  );
});

test('the low-disk-space checker fails a run if a replica stops accepting entries and never resumes', () => {
  expect(check((stream) => nearlyFull(stream.opened('n1'), 'n1').finish())).toBe(
    'n1 stopped accepting entries because its disk was nearly full, and never resumed',
  );
});

test('the low-disk-space checker reports a failed write only on a replica whose disk was filled', () => {
  const failed = (stream: Stream, id: string): Stream => stream.opened(id).writeFailed(id);
  expect(check((stream) => failed(stream, 'n2'))).toMatch(/^a write of n2 failed/);
  expect(
    check((stream) => withSpace(nearlyFull(failed(stream, 'n3').opened('n1'), 'n1'), 'n1').finish()),
  ).toBe(null);
});

test('the low-disk-space checker lets a replica with a nearly full disk write at most a quarter of the reserved free space', () => {
  const writingWhileLow = (count: number): string | null =>
    check((stream) => {
      nearlyFull(stream.opened('n1'), 'n1');
      for (let index = 1; index <= count; index += 1) stream.wrote('n1', { entries: [command(index, 1)] });
      return count === 2 ? withSpace(stream, 'n1').finish() : stream;
    });
  expect(writingWhileLow(2)).toBe(null);
  expect(writingWhileLow(3)).toBe(
    `n1 wrote ${3 * ENTRY} bytes of entries after it reported that its disk is nearly full`,
  );
});
