import { expect, it } from 'vitest';
import { SEED as seed } from '../seed.mjs';
import { sendGarbageTraffic } from '../transport/garbage-traffic.ts';

const frames = Number(process.env.KONTIKI_FRAMES ?? 1_000_000);

it.each([
  { link: 'plain', as: 'peer' },
  { link: 'plain', as: 'client' },
  { link: 'encrypted', as: 'peer' },
  { link: 'encrypted', as: 'client' },
] as const)('hostile frames from a $as over $link connections leak nothing', async ({ link, as }) => {
  const { growthBytes, stats, envelopes, entries, leaks } = await sendGarbageTraffic({
    link,
    as,
    frames,
    seed,
  });
  const reasons = Object.entries({ ...stats.refusals, 'bad frame': stats.badFrames });
  console.log(
    `${frames.toLocaleString('en')} frames from a ${as} over ${link} connections (seed ${seed}): ` +
      `${reasons.map(([reason, times]) => `${reason} ${times}`).join(', ')}; ` +
      `${envelopes} messages and ${entries} entries were delivered, memory grew by ${(growthBytes / 2 ** 20).toFixed(1)} MiB`,
  );
  expect(growthBytes).toBeLessThan(4 << 20);
  expect(leaks).toBe(0);
  if (link === 'encrypted') expect(envelopes).toBe(0);
});
