import { z } from 'zod';
import type { Fault } from '../../model/scenario/scenario.ts';
import {
  durationRange,
  expecting,
  flag,
  integer,
  keyword,
  section,
  selector,
  size,
} from '../../model/scenario/settings.ts';

const failureModes = ['fail', 'hang', 'latency', 'full', 'rot'] as const;
const placesExpected = 'an integer from 1 to 1000, all, missing-file or unreadable-file';
const fullExpected = 'true, or the remaining free space, such as 64KiB';

/**
 * The schema of a disk fault. Each fault has exactly one failure mode; to combine two, use two timeline
 * steps.
 */
export const disk = section({
  on: selector,
  fail: keyword(['read', 'write', 'sync'])
    .optional()
    .describe('The disk operation that fails. This fault ends by itself, so it takes no `for`.'),
  times: integer(1, 1_000_000)
    .optional()
    .describe('The number of consecutive operations that `fail` makes fail. Default: 1.'),
  hang: flag().optional().describe('The disk completes no operation until the fault ends.'),
  latency: durationRange().optional().describe('The latency of each disk operation until the fault ends.'),
  full: z
    .union([flag(), size()], { error: fullExpected })
    .optional()
    .describe('The disk has no free space (`true`), or only this much, until the fault ends.'),
  rot: keyword([
    'blocks',
    'hard-state',
    'identity',
    'mark',
    'floor',
    'snapshots',
    'hard-state-copy',
    'indexes',
  ])
    .optional()
    .describe(
      'Which stored files are corrupted at random positions: bits flip and sectors read as zeros; LevelDB loses records, ' +
        'reverts to older ones or opens empty. The corruption is permanent, so this fault takes no `for`.',
    ),
  places: z
    .union([integer(1, 1000), z.enum(['all', 'missing-file', 'unreadable-file'])], { error: placesExpected })
    .optional()
    .describe(
      'How many positions `rot` corrupts on each disk. `all` destroys the files entirely, and a LevelDB no longer opens. ' +
        '`missing-file` deletes one of the files, and `unreadable-file` makes every read of one fail; with LevelDB, both damage `blocks` like `all`. Default: 1.',
    ),
})
  .refine(
    (fault) => failureModes.filter((one) => fault[one] !== undefined).length === 1,
    expecting(`exactly one of ${failureModes.join(', ')}`),
  )
  .refine(({ hang }) => hang !== false, expecting('true', 'hang'))
  .refine(({ full }) => full !== false, expecting(fullExpected, 'full'))
  .refine(
    ({ fail, times }) => times === undefined || fail !== undefined,
    expecting('no `times` without `fail`', 'times'),
  )
  .refine(
    ({ rot, places }) => places === undefined || rot !== undefined,
    expecting('no `places` without `rot`', 'places'),
  )
  .transform(({ on, fail, times = 1, latency, full, rot, places = 1 }): Fault => {
    const kind = 'disk';
    if (fail !== undefined) return { kind, on, how: 'fails', operation: fail, times };
    if (latency !== undefined) return { kind, on, how: 'slows', latency };
    if (full !== undefined) return { kind, on, how: 'fills', bytesLeft: typeof full === 'number' ? full : 0 };
    return rot === undefined ? { kind, on, how: 'hangs' } : { kind, on, how: 'rots', what: rot, places };
  })
  .meta({ oneOf: failureModes.map((one) => ({ required: [one] })) })
  .describe(
    'Makes the disks of the selected replicas fail, hang, slow down, fill up, or corrupt stored data.',
  );
