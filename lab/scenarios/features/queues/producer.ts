import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { pick } from '../../generators/families.ts';
import type { Shared } from './holder-program.ts';
import { drawAuditedRange } from './range-audit.ts';
import { DELAY_MS_MAX, TASK_GROUPS } from './step-source.ts';

const PAUSE = { fromUs: 1000, toUs: 250_000 };
/** So many tasks fill the entries of a worker's round and of a lease's end, if `commandBytesMax` is small. */
const BURST = 24;
const BALLAST_BYTES = 400_000;

/** Adds, changes and reads tasks until the faults have ended. Resolves once every call has ended. */
export async function produce(
  { simulation, scenario }: SimulatedRun,
  { depot, verdicts, steps, healed }: Shared,
  client: CallTarget,
  random: SimulatedRandom,
): Promise<void> {
  const bound = depot.bind(client);
  const calls: Promise<unknown>[] = [];
  const make = (name: string, call: Promise<unknown>): void =>
    void calls.push(call.catch((error: unknown) => verdicts.onError(name, error)));
  const audit = async (): Promise<void> => {
    const problem = await bound.audit(drawAuditedRange(random, TASK_GROUPS));
    verdicts.require('tasks-kept', problem === null, () => `${problem}`);
  };
  while (!healed.aborted) {
    for (
      let count = random.chance(30) ? BURST : pick(random, [0, 1, 1, 1, 1, 1, 2, 8]);
      count > 0;
      count -= 1
    )
      make('add', bound.change([steps.add()]));
    if (random.chance(100))
      make('addLater', bound.addLater([steps.serial(), random.integer(0, DELAY_MS_MAX)]));
    if (random.chance(600)) make('change', bound.change([steps.intervention()]));
    make('audit', audit());
    if (scenario.workload.queues?.shortage) make('fill', bound.fill(BALLAST_BYTES));
    await simulation.sleep(random.duration(PAUSE));
  }
  await Promise.all(calls);
}
