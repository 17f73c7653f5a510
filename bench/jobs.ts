// Measures how jobs that are due together delay the application's own writes.
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { ServiceCluster } from './support/service-cluster.ts';
import { row } from './support/table.ts';

/**
 * The benchmark allows this long to schedule each job, and as long to run it. A slow machine can need over 20 ms to run
 * one, and jobs that run after the phase are not measured.
 */
const PHASE_MS_PER_JOB = 45;

export async function benchJobs(scratch: string, other: string | undefined, count: number): Promise<void> {
  console.log(`${count} jobs that are due together on three members`);
  row('', 'runs', 'last run', 'longest put');
  const builds = {
    this: fileURLToPath(new URL('../..', import.meta.url)),
    ...(other && { other: resolve(other) }),
  };
  for (const [name, build] of Object.entries(builds))
    await inScratchDirectory({ scratch, name: 'jobs', bytesFree: 2 ** 30 }, async (directory) => {
      const cluster = new ServiceCluster(build, directory);
      try {
        await cluster.startThree();
        const bursts = await cluster.measureJobs(count, 5000 + PHASE_MS_PER_JOB * count);
        const times = (['lastRunMs', 'longestPutMs'] as const).map((field) =>
          Math.max(...bursts.map((one) => one[field])),
        );
        row(
          name,
          String(bursts.reduce((sum, { runs }) => sum + runs, 0)),
          ...times.map((ms) => `${Math.round(ms)} ms`),
        );
      } finally {
        await cluster.close();
      }
    });
}
