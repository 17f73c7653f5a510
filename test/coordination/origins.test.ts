import { expect, it } from 'vitest';
import { identifiers, Origins } from '../../src/coordination/origins.ts';

it.each([1, 9999, 10_000, 16_000])(
  'after %i puts, the latest are remembered, and none has an outdated cluster',
  (count) => {
    const origins = new Origins();
    origins.noteKeyRevision('key', 1, 'former');
    for (let revision = 1; revision <= count; revision += 1) origins.notePut('key', revision, 'current');
    origins.note(count, 'next');
    expect(origins.of(1)).not.toBe('former');
    expect(origins.of(identifiers.keyRevision('key', Math.max(1, count - 4998)))).toBe('current');
    expect(origins.of(count)).toBe('next');
  },
);
