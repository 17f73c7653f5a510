import type { z } from 'zod';
import { integer, section } from '../../model/scenario/settings.ts';

type Range = readonly [from: number, to?: number];

const DAY_MS = 86_400_000;

/** Returns the schema of integer options that are passed to the library unchanged. */
function optionsOf<const Name extends string>(ranges: Readonly<Record<Name, Range>>, description: string) {
  const shape = Object.fromEntries(
    Object.entries<Range>(ranges).map(([name, [from, to = 1_000_000_000]]) => [
      name,
      integer(from, to).optional().describe(`The option \`${name}\`.`),
    ]),
  );
  return section(shape as Record<Name, z.ZodOptional<z.ZodInt>>)
    .optional()
    .describe(description);
}

/** The schema of `cluster.options`. */
export const options = section({
  node: optionsOf(
    {
      requestTimeoutMs: [1, DAY_MS],
      commandBytesMax: [1, 16 * 1024 * 1024],
      storageStallMs: [1, DAY_MS],
      applyStallMs: [1, DAY_MS],
      sessionWindow: [1, 65_536],
      subscriptionsMax: [1],
      // A quarter of the shortest session timeout that a scenario can set.
      sessionTimeStepMaxMs: [1, 250],
    },
    'Options of `RaftNode.open`.',
  ),
  raft: optionsOf(
    {
      electionPriority: [0, 100],
      clockGapMs: [1],
      applyEntriesMax: [1],
      snapshotChunksInflightMax: [1],
      snapshotPinnedEntriesMax: [0],
      catchUpTimeoutMs: [1],
    },
    'Options under `raft`.',
  ),
  snapshots: optionsOf({ bytes: [1] }, 'Options of `snapshotPolicy`.'),
  storage: optionsOf({ scrubBytesPerSecond: [1024] }, 'Options of `fileStorage`.'),
  client: optionsOf(
    { requestTimeoutMs: [1, DAY_MS], pendingRequestsMax: [1] },
    'Options of `connect`, for the `outside` clients.',
  ),
  reconnect: optionsOf({ fromMs: [1, 50], toMs: [50, DAY_MS] }, 'The `reconnect` option of `connect`.'),
})
  .optional()
  .describe(
    'The limits and timeouts that have no setting of their own, under their names in the API. Each defaults to the default of the library.',
  );
