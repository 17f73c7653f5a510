// Measures how a cluster scales with the number of replicas, the command size, and how far a follower lags
// behind.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { GrowthProcesses } from './support/growth-processes.ts';
import { row } from './support/table.ts';

const REPLICAS = [3, 9, 15];
const COMMAND_BYTES = [1024, 64 * 1024, 1024 * 1024];
const SECONDS = 3;

/**
 * Runs the `growth` benchmark in temporary directories under `scratch`.
 *
 * @param behind - The number of entries that the lagging follower has to catch up on.
 */
export async function benchGrowth(scratch: string, behind: number): Promise<void> {
  console.log('\nGrowth: replica processes over TCP, logs on disk, no snapshots');
  for (const count of REPLICAS) {
    await withProcesses(scratch, count, async (processes) => {
      const { perSecond, cpuMsPerEntry } = await processes.measure({
        callers: 64,
        valueBytes: 256,
        seconds: SECONDS,
      });
      row(
        `${count} replicas`,
        `${formatInteger(perSecond)}/s`,
        `leader CPU ${formatInteger(cpuMsPerEntry * 1000)} us per entry`,
      );
    });
  }
  for (const valueBytes of COMMAND_BYTES) {
    await withProcesses(scratch, 3, async (processes) => {
      const result = await processes.measure({ callers: 32, valueBytes, seconds: SECONDS });
      const { peakBytes } = await processes.leaderStatus();
      const mebibytes = valueBytes / 1024 / 1024;
      row(
        `commands of ${formatInteger(valueBytes / 1024)} KiB`,
        `${formatInteger(result.perSecond * mebibytes)} MiB/s`,
        `leader CPU ${formatInteger(result.cpuMsPerEntry / mebibytes)} ms per MiB`,
        `peak ${formatInteger(peakBytes / 1024 / 1024)} MiB`,
      );
    });
  }
  await withProcesses(scratch, 3, (processes) => benchBehind(processes, behind));
}

async function benchBehind(processes: GrowthProcesses, behind: number): Promise<void> {
  const { follower } = processes;
  await processes.stop(follower);
  const load = { callers: 16, valueBytes: 100, seconds: 1 };
  const before = await processes.measure(load);
  while ((await processes.leaderStatus()).appliedIndex < behind) {
    await processes.measure({ ...load, callers: 1000 });
  }
  const target = (await processes.leaderStatus()).appliedIndex;
  const startedAt = performance.now();
  await processes.start(follower);
  let tookMs = 0;
  const catchingUp = (async () => {
    while ((await processes.status(follower)).appliedIndex < target) await sleep(50);
    tookMs = performance.now() - startedAt;
  })();
  const during = await processes.measure(load);
  await catchingUp;
  row(`${formatInteger(target)} entries behind`, `caught up in ${formatInteger(tookMs)} ms`);
  row(
    '16 callers before catch-up',
    `${formatInteger(before.perSecond)}/s`,
    `p99 ${formatInteger(before.p99Ms)} ms`,
  );
  row(
    '16 callers during catch-up',
    `${formatInteger(during.perSecond)}/s`,
    `p99 ${formatInteger(during.p99Ms)} ms`,
  );
}

async function withProcesses(
  scratch: string,
  count: number,
  body: (processes: GrowthProcesses) => Promise<void>,
): Promise<void> {
  await mkdir(scratch, { recursive: true });
  const directory = await mkdtemp(join(scratch, 'growth-'));
  const processes = await GrowthProcesses.open(count, directory);
  try {
    await body(processes);
  } finally {
    await processes.kill();
    await rm(directory, { recursive: true, force: true });
  }
}

const formatInteger = (value: number): string => Math.round(value).toLocaleString('en');
