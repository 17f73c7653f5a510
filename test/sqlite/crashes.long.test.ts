import { it } from 'vitest';
import { runCrashCampaign } from './crash-campaign.ts';

// `npm run campaign sqlite` runs the same with 200 kills.
it('SQLite replicas apply every acknowledged write once through kills and a restore', async () => {
  await runCrashCampaign({ kills: 3, seed: 1 });
});
