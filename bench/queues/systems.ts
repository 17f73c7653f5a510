// The queues of Kontiki and of pg-boss behind one interface, for the benchmarks `queues` and `breadth`.
import { PgBoss } from 'pg-boss';
import { MAIL, machine } from './machine.ts';

export interface System {
  add(count: number): Promise<unknown>;
  /** Runs between the last `add` and `work`, and is not timed. */
  prepare?(): Promise<unknown>;
  /** Starts a worker, and resolves with the function that closes it. */
  work(concurrency: number, onTask: () => void): Promise<() => Promise<unknown>>;
  /** Deletes all tasks. */
  clear(): Promise<unknown>;
}

export function kontiki(target: Parameters<typeof machine.bind>[0]): System {
  const office = machine.bind(target);
  return {
    add: (count) => office.add({ count }),
    async work(concurrency, onTask) {
      const closing = new AbortController();
      const done = office.mail.work(onTask, { concurrency, signal: closing.signal });
      return () => {
        closing.abort();
        return done;
      };
    },
    async clear() {
      while ((await office.trim()) > 0);
    },
  };
}

/** The worker takes its jobs in batches, and fetches the next batch at once. `clear` makes a new table, without dead rows. */
export async function pgBoss(port: number): Promise<System & { close(): Promise<void> }> {
  const boss = await new PgBoss({ host: '127.0.0.1', port, user: 'postgres', database: 'postgres' }).start();
  const create = (): Promise<void> => boss.createQueue('mail', { partition: true });
  await create();
  return {
    add: (count) =>
      boss.insert(
        'mail',
        Array.from({ length: count }, () => ({ data: MAIL })),
      ),
    async prepare() {
      await boss.getDb().executeSql('ANALYZE');
      await boss.getQueueStats('mail', { force: true });
    },
    async work(batchSize, onTask) {
      const options = {
        batchSize,
        burstWhenReadyExceeds: 1,
        burstWhenBatchFull: true,
        pollingIntervalSeconds: 0.5,
      };
      await boss.work('mail', options, async (jobs) => jobs.forEach(onTask));
      return () => boss.offWork('mail', { wait: true });
    },
    async clear() {
      await boss.deleteQueue('mail');
      await create();
    },
    close: () => boss.stop(),
  };
}
