import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import type { QueuesSpec } from '../../../model/scenario/feature-specs.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { pick } from '../../generators/families.ts';
import type { Job } from './depot.ts';
import type { Shared } from './holder-program.ts';
import { TASK_GROUPS } from './worker-processes.ts';

const PAUSE = { fromUs: 1000, toUs: 250_000 };
/** Some tasks share these ids, so that `add` meets waiting, running and dead ones. */
const IDS = ['k1', 'k2', 'k3'];
export const DELAY_MS_MAX = 1500;
const BALLAST_BYTES = 400_000;
/** A task may take a quarter of `commandBytesMax`, and its other fields take less than this. */
const FIELDS_BYTES = 240;

/** Adds and cancels tasks until the faults have ended. Resolves once every call has ended. */
export async function produce(
  { simulation, cluster }: SimulatedRun,
  { commandBytes, shortage }: QueuesSpec,
  { depot, verdicts, healed }: Shared,
  client: CallTarget,
  random: SimulatedRandom,
): Promise<void> {
  const bound = depot.bind(client);
  const paddingMax = commandBytes === undefined ? 100 : commandBytes / 4 - FIELDS_BYTES;
  const killsPerMille = pick(random, [0, 0, 50]);
  const calls: Promise<unknown>[] = [];
  const make = (name: string, call: Promise<unknown>): void =>
    void calls.push(call.catch((error: unknown) => verdicts.onError(name, error)));
  let serial = 0;
  const add = (): void => {
    const when = random.chance(250) ? random.integer(1, DELAY_MS_MAX) : 0;
    const id = random.chance(300) ? pick(random, IDS) : undefined;
    const job: Job = {
      serial: ++serial,
      kind: random.chance(killsPerMille) ? 'kills' : random.chance(50) ? 'fails' : 'plain',
      // A task that is added again keeps its date.
      notBeforeMs: id === undefined ? cluster.nowMs + when : 0,
      padding: 'x'.repeat(random.chance(300) ? paddingMax : 0),
    };
    const group = random.chance(500) ? pick(random, TASK_GROUPS) : undefined;
    make('add', bound.add([job, { id, when, group }]));
  };
  while (!healed.aborted) {
    for (let count = pick(random, [0, 1, 1, 1, 1, 1, 2, 8]); count > 0; count -= 1) add();
    if (random.chance(100)) make('addLater', bound.addLater([++serial, random.integer(0, DELAY_MS_MAX)]));
    if (random.chance(100)) make('cancel', bound.cancel(pick(random, IDS)));
    if (shortage) make('fill', bound.fill(BALLAST_BYTES));
    await simulation.sleep(random.duration(PAUSE));
  }
  await Promise.all(calls);
}
