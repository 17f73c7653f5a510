import { describe, expect, it } from 'vitest';
import { didYouMean } from '../../src/common/did-you-mean.ts';

const words = ['partition', 'network', 'disk', 'clock', 'crash', 'pause', 'at', 'for', 'election-timeout'];

describe('didYouMean', () => {
  it.each([
    ['partion', 'partition'],
    ['partitoin', 'partition'],
    ['Network', 'network'],
    ['disc', 'disk'],
    ['clocks', 'clock'],
    ['electionTimeout', 'election-timeout'],
    ['election_timeout', 'election-timeout'],
    ['election timeout', 'election-timeout'],
    ['fro', 'for'],
  ])('corrects %s to %s', (found, suggestion) => {
    expect(didYouMean(found, words)).toBe(suggestion);
  });

  it.each(['', 'x', 'memory', 'kill'])('has no suggestion for %j', (found) => {
    expect(didYouMean(found, words)).toBeNull();
  });

  it('has no suggestion for a very long word, and finishes quickly', () => {
    expect(didYouMean('partition'.repeat(100_000), words)).toBeNull();
  });

  it('has no suggestion if there are no candidates', () => {
    expect(didYouMean('partition', [])).toBeNull();
  });
});
