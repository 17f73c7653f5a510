import type { JobOutcome, JobStatus } from 'kontiki/coordination';
import { type ApplicationContext, type ServiceUnderFaultsReport, serviceUnderFaults } from 'kontiki/lab';
import { type Service, start } from 'kontiki/service';

// A billing service and its test, as a user of 0.4.0 writes them.

const module = {
  allowClientBackups: true,
  machine() {
    let total = 0;
    const stateMachine = {
      apply: (cents: number): number => (total += cents),
      query: (): number => total,
      snapshot: () => [Buffer.from(String(total))],
      async restore(chunks: AsyncIterable<Uint8Array>) {
        for await (const chunk of chunks) total = Number(Buffer.from(chunk));
      },
    };
    return { stateMachine };
  },
};

type Billing = Service<unknown, typeof module>;

export const startTemporary = (): Promise<Billing> =>
  start<unknown, typeof module>({
    temporary: true,
    module,
    thread: 'main',
    storage: { shards: 1 },
    onGroupFailure: 'isolate',
  });

export async function bill(service: Billing): Promise<[JobOutcome, JobStatus[], number | undefined]> {
  const charge = async (): Promise<void> => {
    const total: number = await service.machine().propose(500);
    await service.kv.update<number>('billed', (before = 0) => before + total);
  };
  service.jobs.schedule('billing', '0 0 29 2 *', charge, { timeoutMs: 60_000 });
  const outcome = await service.jobs.run('billing');
  return [outcome, await service.jobs.status(), (await service.kv.get<number>('billed'))?.value];
}

export async function backupBytes(service: Billing): Promise<number> {
  let bytes = 0;
  await service.backup(async (chunks) => {
    for await (const chunk of chunks) bytes += chunk.length;
  });
  return bytes;
}

export const chargesOnce = (): Promise<ServiceUnderFaultsReport> =>
  serviceUnderFaults({
    runs: 1,
    seed: 1,
    html: false,
    faults: ['crash', 'lost-answer'],
    world: () => new Set<number>(),
    app({ jobs }, { world, outside }: ApplicationContext<Set<number>>) {
      jobs.schedule('billing', '0 3 * * *', (run) => outside('charge', () => world.add(+run.scheduledFor)));
    },
    check(_, charges) {
      if (charges.size !== 1) throw new Error(`there were ${charges.size} charges`);
    },
  });
