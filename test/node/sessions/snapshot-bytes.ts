import { SessionTable } from '../../../src/node/sessions/session-table.ts';
import { withSnapshotHead } from '../../../src/node/snapshots/snapshot-head.ts';
import { runAtOnce } from '../../../src/platform/steps.ts';
import { bytesOf } from '../../support/chunks.ts';

export const newCounts = () => ({ expired: 0, evicted: 0, repeated: 0 });

/** The header of a snapshot that has no sessions. */
export const emptyHead: Buffer = await bytesOf(
  withSnapshotHead(runAtOnce(new SessionTable(newCounts()).content()), []),
);
