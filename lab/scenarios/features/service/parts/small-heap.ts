import { sleep } from '../../../../../src/platform/timer.ts';
import type { Service } from '../../../../../src/service/service.ts';
import { size } from '../../../../model/scenario/settings.ts';
import { hasStep } from '../../../generators/document.ts';
import type { Running, ServiceDriver, ServicePart, ServiceRun } from './contract.ts';
import { withSettings } from './with-settings.ts';

const PREFIX = 'ballast/';
const VALUE_BYTES = 400_000;
/** One wide character doubles the memory of a string, and so halves the bytes that the simulation must move. */
const VALUE = '€'.padEnd(VALUE_BYTES / 2, 'x');
/** See docs/reference/memory.md. */
const STORE_SHARE = 0.4;

export const smallHeapPart: ServicePart = {
  name: 'heap',
  settings: {
    heap: size('32MiB')
      // A larger store cannot be filled within the time of one step of the final checks.
      .refine((bytes) => bytes <= 128 * 2 ** 20, { error: 'at most 128MiB' })
      .optional()
      .describe(
        'The heap of the last initial member, from 32MiB to 128MiB. The instances then put keys until the memory guard refuses them.',
      ),
  },
  generate(random, document) {
    const { cluster, network } = document;
    // Small segments and socket buffers, and frequent snapshots, would make these megabytes slow to simulate.
    if ('tcp' in network || 'segment' in cluster || hasStep(document, 'restore') || !random.chance(200))
      return document;
    return {
      ...withSettings(document, { heap: '40MiB' }),
      cluster: { ...cluster, snapshots: { entries: 200, 'keep-entries': 10 } },
    };
  },
  simulate: (context) =>
    context.spec.heap === undefined ? undefined : fillStore(context, context.spec.heap),
};

/** The limit is judged after the faults, because a leader that has never heard from the small member cannot protect it. */
function fillStore({ run, instances, step }: ServiceRun, heapBytes: number): ServiceDriver {
  const checker = {
    name: 'memory-guarded',
    property:
      'Puts are refused before the store outgrows the smallest heap. Locks and deletions go on, and end the shortage.',
    hasExamined: false,
  };
  const small = run.cluster.bootstrapIds.at(-1);
  const valuesMax = (STORE_SHARE * heapBytes) / VALUE_BYTES;
  let [values, isStopped] = [0, false];
  /** Resolves with whether the store took the value. */
  const put = async ({ kv }: Service): Promise<boolean> => {
    const number = values;
    try {
      await kv.put(`${PREFIX}${number}`, VALUE);
    } catch (error) {
      if (Object(error).reason === 'store-full') return false;
      throw error;
    }
    values = Math.max(values, number + 1);
    return true;
  };
  const check = async ({ service }: Running): Promise<void> => {
    const hasSmall = instances().some(({ id }) => id === small);
    while (hasSmall && (await put(service))) {
      if (values > valuesMax)
        return run.report(
          checker.name,
          `the store took ${values * VALUE_BYTES} bytes, although ${small} has a heap of ${heapBytes}`,
        );
      await run.simulation.sleep(100_000);
    }
    await service.locks.request('ballast', () => service.kv.delete({ prefix: PREFIX }));
    if (!(await put(service))) run.report(checker.name, 'puts are still refused after the keys were deleted');
    checker.hasExamined = hasSmall;
  };
  return {
    checkers: [checker],
    options: (options, { machine }) => ({
      ...options,
      heapBytes: machine.id === small ? heapBytes : 16 * heapBytes,
    }),
    async onReady({ service, threads: { app }, signal }) {
      while (!isStopped && !signal.aborted && values < valuesMax / 2) {
        await put(service).catch((error) => {
          if (error.outcomeKnown === undefined) throw error;
        });
        await sleep(app.clock, app.random.integer(300, 1500), signal);
      }
    },
    stopLoad() {
      isStopped = true;
    },
    check: () => step('guard its memory', () => check(instances()[0]?.running as Running)),
  };
}
