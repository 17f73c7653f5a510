import { expect, it } from 'vitest';
import { formatReplay, parseReplay } from '../../../lab/user-tests/search/replay-string.ts';
import { RELEASE } from '../../../src/platform/release.ts';

it('a string has the seed, the run, the ids of its faults and the release', () => {
  const text = formatReplay({ seed: -42, number: 7, ids: [0, 3] });
  expect(text).toBe(`-42:7:0:3@${RELEASE}`);
  expect(parseReplay(text)).toEqual({ seed: -42, number: 7, ids: [0, 3] });
});

it.each(['42:7:3', '42:7:3@1.0.0-rc.1'])('%s names the same run, whatever its release', (text) =>
  expect(parseReplay(text)).toEqual({ seed: 42, number: 7, ids: [3] }),
);

it.each(['', '42', '42:7:', '42:x7', '42:7@', '42:7@latest', '42:7@1.0.0@1.0.0', '42:7@1.0.0\n'])(
  '%j is malformed',
  (text) => expect(parseReplay(text)).toBeNull(),
);
