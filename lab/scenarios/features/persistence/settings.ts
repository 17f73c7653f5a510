import type { PersistenceSpec } from '../../../model/scenario/feature-specs.ts';
import { durationRange, percentage, section, size } from '../../../model/scenario/settings.ts';

/** The schema of `cluster.persistence`. */
export const persistence = section({
  'sync-latency': durationRange()
    .prefault('1ms..10ms')
    .describe('The time that a sync of the database takes.'),
  lost: percentage()
    .prefault('0%')
    .describe('The chance that the database is deleted when its process ends. The Raft directory stays.'),
  damaged: percentage()
    .prefault('0%')
    .describe(
      'The chance that the database is damaged when its process ends: it does not open, loses a batch, or has a flipped bit.',
    ),
  'survives-wipe': percentage()
    .prefault('50%')
    .describe('The chance that a `wipe` erases only the Raft directory, and leaves the database.'),
  'snapshot-interval': size('1B')
    .optional()
    .describe(
      'Takes snapshots with `scalingSnapshotPolicy`, and is its option `bytes`. `snapshots.entries` then has no effect.',
    ),
})
  .transform(
    (given): PersistenceSpec => ({
      syncLatency: given['sync-latency'],
      lostPerMille: given.lost,
      damagedPerMille: given.damaged,
      survivesWipePerMille: given['survives-wipe'],
      snapshotIntervalBytes: given['snapshot-interval'],
    }),
  )
  .optional()
  .describe(
    'Runs the key-value store of every group on `kontiki/level`, in a database on a disk of its own. Default: the state is in memory.',
  );
