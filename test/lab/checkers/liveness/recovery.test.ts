import { expect, test } from 'vitest';
import { recoveryAfter, unansweredSince } from '../../../../lab/worlds/checkers/liveness/recovery.ts';
import { parseHistory } from '../operations.ts';

const operations = parseHistory(`
c0      |----------|           write 1
c1         |--x                write 2
c2           |---------|       write 3
c3               |---|         read 1
c4                        |-   write 4`);
const [before] = operations;
const healedAtMs = before?.calledAtMs ?? 0;

test('recoveryAfter returns the first acknowledged operation among those called since the given time', () => {
  expect(recoveryAfter(operations, healedAtMs)?.operation.id).toBe(0);
  expect(recoveryAfter(operations, healedAtMs + 1)).toMatchObject({ operation: { id: 3 }, durationMs: 12 });
});

test('recoveryAfter ignores operations that were called earlier, failed or are still running', () => {
  expect(recoveryAfter(operations, healedAtMs + 10)).toBe(null);
  expect(recoveryAfter([], 0)).toBe(null);
});

test('unansweredSince lists the waiting clients that have had no response since the given time', () => {
  const waiting = parseHistory(`
c0      |----|                 read -
c0             |------         read -
c1      |--------|             read -
c1                 |--         read -
c2      |---x                  read -
c3   |----------------         write 1`);
  const answeredAtMs = waiting.find(({ outcome }) => outcome?.kind === 'ok')?.outcome?.atMs ?? 0;
  expect(unansweredSince(waiting, answeredAtMs)).toEqual([3]);
  expect(unansweredSince(waiting, answeredAtMs + 1)).toEqual([3, 0]);
});
