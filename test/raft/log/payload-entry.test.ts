import { expect, it } from 'vitest';
import { payloadEntry } from '../../../src/raft/log/payload-entry.ts';

it('payloadEntry returns a plain object with the same key order as an object literal', () => {
  const payload = new Uint8Array([1]);
  const entry = payloadEntry('session', 3, 2, payload);
  expect(Object.getPrototypeOf(entry)).toBe(Object.prototype);
  expect(Object.entries(entry)).toEqual(Object.entries({ kind: 'session', index: 3, term: 2, payload }));
});
