import { it } from 'vitest';
import { SEED as seed } from '../seed.mjs';
import { runCrashCampaign } from '../sqlite/crash-campaign.ts';

const kills = Number(process.env.KONTIKI_KILLS ?? 200);

it(`SQLite replicas apply every acknowledged write once through ${kills} kills and a restore`, async () => {
  console.log(await runCrashCampaign({ kills, seed }));
});
