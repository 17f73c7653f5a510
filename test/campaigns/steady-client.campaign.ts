import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { expectExactlyOnce, ProcessCluster } from '../client/process-cluster.ts';

const KILLS = Number(process.env.KONTIKI_KILLS ?? 5);
const GAP_MS_MAX = 1500;

it(`a client process keeps writing through ${KILLS} leader kills, restarts, new certificates and new addresses`, async () => {
  const cluster = await ProcessCluster.start(16);
  const gaps: string[] = [];
  let longestMs = 0;
  const step = async (label: string, act: () => Promise<void>): Promise<void> => {
    await act();
    await sleep(500);
    const gapMs = await cluster.longestGapMs();
    longestMs = Math.max(longestMs, gapMs);
    gaps.push(`${label} ${Math.round(gapMs)} ms`);
  };
  try {
    for (let kill = 1; kill <= KILLS; kill += 1) {
      await step(`killed leader ${kill}`, async () => {
        const leader = await cluster.leader();
        await cluster.stop(leader, 'SIGKILL');
        await cluster.open(leader);
      });
    }
    await step('rolling restart', () => cluster.restartAll({ isMoved: false }));
    cluster.renewCertificates();
    await step('new certificates and new addresses', () => cluster.restartAll({ isMoved: true }));
    const outcome = await cluster.outcome();
    const writes = Object.values(outcome.acknowledged).reduce((sum, number) => sum + number, 0);
    console.log(`${writes} writes, each applied exactly once. Longest gaps: ${gaps.join(', ')}`);
    expectExactlyOnce(outcome);
    expect(longestMs).toBeLessThan(GAP_MS_MAX);
  } finally {
    await cluster.close();
  }
});
