import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { pick } from '../../generators/families.ts';
import type { Shared } from './holder-program.ts';
import { DELAY_MS_MAX } from './step-source.ts';

const PAUSE = { fromUs: 1000, toUs: 250_000 };
const BALLAST_BYTES = 400_000;

/** Adds and changes tasks until the faults have ended. Resolves once every call has ended. */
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
  while (!healed.aborted) {
    for (let count = pick(random, [0, 1, 1, 1, 1, 1, 2, 8]); count > 0; count -= 1)
      make('add', bound.change([steps.add()]));
    if (random.chance(100))
      make('addLater', bound.addLater([steps.serial(), random.integer(0, DELAY_MS_MAX)]));
    if (random.chance(600)) make('change', bound.change([steps.intervention()]));
    if (scenario.workload.queues?.shortage) make('fill', bound.fill(BALLAST_BYTES));
    await simulation.sleep(random.duration(PAUSE));
  }
  await Promise.all(calls);
}
