// The queue of a definition, beside pg-boss.
import { MODULE, machine } from '../../queues/machine.ts';
import { kontiki, pgBoss, type System } from '../../queues/systems.ts';
import { startPostgres } from '../baselines.ts';
import { definitionFeature, eachInterface } from '../interfaces.ts';
import { amount, atEnd, type Case, compare, type Work } from '../measure.ts';

const CONCURRENCY = 32;

const OPERATIONS = [
  { operation: 'Add tasks', sizes: [10, 1000], workOf: adding },
  { operation: 'A worker empties a backlog', sizes: [CONCURRENCY, 25 * CONCURRENCY], workOf: emptying },
];

export async function* timeCase(): Case {
  const postgres = await startPostgres();
  const boss = postgres && (await pgBoss(postgres.port));
  atEnd(() => boss?.close());
  for await (const { via, api } of eachInterface(definitionFeature(MODULE, machine)))
    for (const { operation, sizes, workOf } of OPERATIONS)
      for (const size of sizes)
        yield* compare(
          { operation, via, input: amount(size, 'tasks'), baseline: 'pg-boss' },
          workOf(kontiki(api), size),
          boss && workOf(boss, size),
        );
}

function adding(system: System, tasks: number): Work {
  return { run: () => system.add(tasks), finish: () => system.clear() };
}

/** The call includes the start of the worker, and its close, which reports the last tasks. */
function emptying(system: System, tasks: number): Work {
  return {
    isOnce: true,
    async prepare() {
      await system.add(tasks);
      await system.prepare?.();
    },
    async run() {
      const emptied = Promise.withResolvers<void>();
      let left = tasks;
      const close = await system.work(CONCURRENCY, () => {
        left -= 1;
        if (left === 0) emptied.resolve();
      });
      await emptied.promise;
      await close();
    },
    finish: () => system.clear(),
  };
}
