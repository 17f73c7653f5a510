import { describe, expect, it } from 'vitest';
import { sendGarbageTraffic } from './garbage-traffic.ts';

// `npm run campaign` sends a million frames for each combination.
const frames = 20_000;

describe.each([
  ['plain', 'peer'],
  ['plain', 'client'],
  ['encrypted', 'peer'],
  ['encrypted', 'client'],
] as const)('hostile frames on a %s port, from a supposed %s', (link, as) => {
  it('cause no crash, no memory growth and no data leak', async () => {
    const { growthBytes, stats, envelopes, entries, leaks } = await sendGarbageTraffic({
      link,
      as,
      frames,
      seed: 3,
    });
    expect(growthBytes).toBeLessThan(4 << 20);
    expect(leaks).toBe(0);
    // Check that both kinds of garbage occurred: refused during the handshake, and refused after a valid
    // handshake.
    expect(stats.refusals?.['not-kontiki']).toBeGreaterThan(1);
    if (link === 'plain' || as === 'client') expect(stats.badFrames).toBeGreaterThan(1);
    if (link === 'encrypted') expect(stats.refusals?.['not-trusted']).toBeGreaterThan(1);
    if (as === 'peer') expect(envelopes > 0).toBe(link === 'plain');
    else expect(entries).toBeGreaterThan(1);
  });
});
