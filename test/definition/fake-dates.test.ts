import { decodeItems, encodeItems } from 'kontiki';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { copyData } from '../../src/definition/base/data.ts';

afterEach(() => void vi.useRealTimers());

describe.each([
  ['useFakeTimers', () => vi.useFakeTimers({ toFake: ['Date'], now: 5 })],
  ['setSystemTime', () => vi.setSystemTime(5)],
])('a date that was made under vi.%s', (_, fake) => {
  it('is data during the fake, after it, and during the next one', () => {
    fake();
    const date = new Date();
    expect(copyData(date, 'input').getTime()).toBe(5);
    vi.useRealTimers();
    expect(copyData(date, 'input')).toStrictEqual(new Date(5));
    fake();
    expect(copyData(date, 'input').getTime()).toBe(5);
  });

  it('can be an item of a snapshot', async () => {
    fake();
    const date = new Date();
    vi.useRealTimers();
    expect(await decodeItems(encodeItems([date]))).toStrictEqual([new Date(5)]);
  });

  it("is refused if it belongs to an application's subclass", () => {
    fake();
    class Birthday extends Date {}
    const date = Object.setPrototypeOf(new Date(), Birthday.prototype);
    expect(() => copyData(date, 'input')).toThrow('is an instance of a class');
  });
});

// A stored command that 0.7.0 has refused for such a value must be refused again when it is replayed.
it.each([
  class Empty extends Date {},
  class ClockDate extends Date {},
  class Timestamp extends Date {
    static override now = () => 0;
  },
])("an application's subclass of Date is still not data (%#)", (Subclass) => {
  expect(() => copyData(new Subclass(5), 'row')).toThrow('is an instance of a class');
});
