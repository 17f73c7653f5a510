import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { DirectLine } from '../../../src/sqlite/database/client/direct-line.ts';
import { WriteGroups } from '../../../src/sqlite/database/client/write-groups.ts';
import { ManualClock } from '../../node/manual-clock.ts';

describe('a group of writes', () => {
  /** Returns groups behind so many unanswered writes. `sizes` has the number of statements in each that was sent. */
  function setUp(pending: number) {
    const clock = new ManualClock();
    const [sizes, answers]: [number[], (() => void)[]] = [[], []];
    const groups = new WriteGroups(clock, ({ length }) => new Promise(() => sizes.push(length)));
    for (let at = 0; at < pending; at += 1)
      void groups.track(new Promise((resolve) => answers.push(resolve)));
    const write = (): void => void groups.add(['DELETE FROM t', []]);
    const answerOne = (): Promise<void> => nextTurn(answers.pop()());
    return { clock, groups, sizes, write, answerOne };
  }

  it('is sent at the end of its turn, and not when another write is answered', async () => {
    const { clock, sizes, write, answerOne } = setUp(2);
    write();
    await answerOne();
    write();
    clock.endTurn();
    write();
    clock.endTurn();
    expect(sizes).toEqual([2, 1]);
  });

  it('behind a backlog takes the writes of 50 ms', () => {
    const { clock, sizes, write } = setUp(32);
    for (const ms of [49, 1]) {
      write();
      clock.endTurn();
      clock.advance(ms);
    }
    expect(sizes).toEqual([2]);
  });

  it('is sent as soon as the backlog has gone', async () => {
    const { clock, sizes, write, answerOne } = setUp(33);
    write();
    clock.endTurn();
    await answerOne();
    expect(sizes).toEqual([]);
    await answerOne();
    expect([sizes, clock.timersSet]).toEqual([[1], 0]);
  });

  it('that is flushed within its turn leaves no timer', () => {
    const { clock, groups, sizes, write } = setUp(32);
    write();
    groups.flush();
    clock.endTurn();
    expect([sizes, clock.timersSet]).toEqual([[1], 0]);
  });
});

it('a direct line is dialled on demand, and again no earlier than a second after it has closed', async () => {
  const clock = new ManualClock();
  const connection = { close() {} };
  const access = { addressOf: vi.fn(async () => 'address'), dial: () => connection };
  const line = new DirectLine(clock, access, { target: 'query-process', onClosed() {} });
  expect(line.use()).toBeNull();
  await nextTurn();
  expect(line.use()).toBe(connection);
  line.close();
  const dials = [999, 1].map((ms) => {
    clock.advance(ms);
    line.use();
    return access.addressOf.mock.calls.length;
  });
  expect(dials).toEqual([1, 2]);
});
