import { z } from 'zod';
import { integer } from '../../../model/scenario/settings.ts';
import type { Feature } from '../contract.ts';

/** `cluster.slices`: makes the replicas' long work yield, which it never does otherwise in virtual time. */
export const slicesFeature: Feature = {
  name: 'slices',
  settings: {
    cluster: {
      slices: z
        .strictObject({ steps: integer(1, 1_000_000).describe('The number of steps in a slice.') })
        .optional()
        .describe('Makes long work, such as applying, a snapshot or a restore, yield to the event loop.'),
    },
  },
  generateLast: (random, file) =>
    random.chance(250)
      ? { ...file, cluster: { ...file.cluster, slices: { steps: 2 ** random.integer(0, 5) } } }
      : file,
  isUsed: ({ cluster }) => 'slices' in cluster,
  situations: {
    'src/node/apply/applier.js': {
      'applying yields between entries': '#applyInNextSlice(entries, position) {',
    },
    'src/node/reads/read-queue.js': {
      'due reads are answered in several slices': 'if (answered > 0 && this.#slices.isOver())',
    },
  },
  notOnProcesses: ({ cluster }) => ({
    '`cluster.slices`: real processes end their slices by time': cluster.slices !== undefined,
  }),
  simulate({ scenario, cluster }) {
    for (const { clock } of cluster.machines.values()) clock.sliceStepsMax = scenario.cluster.slices?.steps;
    return undefined;
  },
};
