// The process that runs one test of the case `worker-tests`. Its argument is the test as JSON.
import { fc, simulate, underFaults, type WorkerMain } from 'kontiki/lab';
import { machine } from '../queues/machine.ts';

export interface WorkerTest {
  readonly kind: 'underFaults' | 'simulate';
  readonly runs: number;
}

const WORKERS = 3;
/** The script adds one task in each simulated second. */
const TASKS = 10;

const { kind, runs }: WorkerTest = JSON.parse(process.argv[2] as string);
const options = { stateMachine: machine, seed: 1, runs };

const mailer: WorkerMain<Set<string>> = (cluster, { world, outside, signal }) =>
  machine
    .bind(cluster.machine())
    .mail.work(({ id }) => outside('send', () => void world.add(id)), { signal });

if (kind === 'underFaults') {
  const add = fc.record({ count: fc.integer({ min: 1, max: 3 }) });
  await underFaults({ ...options, commands: { add }, gaps: ['trim'] });
} else {
  await simulate(options, async (cluster) => {
    const sent = new Set<string>();
    for (let count = 0; count < WORKERS; count += 1) cluster.worker(mailer, sent);
    const office = machine.bind(cluster.client());
    for (let count = 0; count < TASKS; count += 1) {
      await office.add({ count: 1 });
      await cluster.sleep(1000);
    }
    await cluster.eventually(() => sent.size === TASKS);
  });
}
