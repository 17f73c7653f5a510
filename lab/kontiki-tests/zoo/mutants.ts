import type { Mutant } from './mutant.ts';
import { conductMutants } from './mutants/consensus/conduct.ts';
import { electionMutants } from './mutants/consensus/election.ts';
import { failoverMutants } from './mutants/consensus/failover.ts';
import { livelockMutants } from './mutants/consensus/livelocks.ts';
import { membershipMutants } from './mutants/consensus/membership.ts';
import { readRequestMutants } from './mutants/consensus/read-requests.ts';
import { readMutants } from './mutants/consensus/reads.ts';
import { replicationMutants } from './mutants/consensus/replication.ts';
import { restartMutants } from './mutants/consensus/restart.ts';
import { snapshotMutants } from './mutants/consensus/snapshots.ts';
import { persistenceMutants } from './mutants/durability/persistence.ts';
import { recoveryMutants } from './mutants/durability/recovery.ts';
import { storageMutants } from './mutants/durability/storage.ts';
import { adminMutants } from './mutants/runtime/admin.ts';
import { callMutants } from './mutants/runtime/calls.ts';
import { clientMutants } from './mutants/runtime/clients.ts';
import { connectionMutants } from './mutants/runtime/connections.ts';
import { diagnosticMutants } from './mutants/runtime/diagnostics.ts';
import { hostMutants } from './mutants/runtime/hosts.ts';
import { placementMutants } from './mutants/runtime/placement.ts';
import { progressMutants } from './mutants/runtime/progress.ts';
import { resourceMutants } from './mutants/runtime/resources.ts';
import { sessionMutants } from './mutants/runtime/sessions.ts';
import { upgradeMutants } from './mutants/runtime/upgrades.ts';
import { whileLeaderMutants } from './mutants/runtime/while-leader.ts';
import { archiveMutants } from './mutants/services/archive.ts';
import { callerMutants } from './mutants/services/callers.ts';
import { coordinationMutants } from './mutants/services/coordination.ts';
import { definitionMutants } from './mutants/services/definitions.ts';
import { deployMutants } from './mutants/services/deploys.ts';
import { guidePathMutants } from './mutants/services/guide-path.ts';
import { queueMutants } from './mutants/services/queues.ts';
import { serviceMutants } from './mutants/services/service.ts';
import { sqlDatabaseMutants, sqliteMutants } from './mutants/services/sqlite.ts';
import { staleWatchMutants, watchesMutants } from './mutants/services/watches.ts';
import { writesMutants } from './mutants/services/writes.ts';

/**
 * All deliberate bugs (mutants) for mutation testing, sorted by name. `npm run zoo` tests them in this order.
 */
export const mutants: readonly Mutant[] = [
  ...adminMutants,
  ...callerMutants,
  ...archiveMutants,
  ...queueMutants,
  ...callMutants,
  ...clientMutants,
  ...conductMutants,
  ...connectionMutants,
  ...coordinationMutants,
  ...whileLeaderMutants,
  ...definitionMutants,
  ...deployMutants,
  ...diagnosticMutants,
  ...electionMutants,
  ...failoverMutants,
  ...guidePathMutants,
  ...hostMutants,
  ...livelockMutants,
  ...membershipMutants,
  ...persistenceMutants,
  ...placementMutants,
  ...progressMutants,
  ...readMutants,
  ...readRequestMutants,
  ...recoveryMutants,
  ...replicationMutants,
  ...resourceMutants,
  ...restartMutants,
  ...serviceMutants,
  ...sessionMutants,
  ...snapshotMutants,
  ...sqlDatabaseMutants,
  ...sqliteMutants,
  ...storageMutants,
  ...upgradeMutants,
  ...writesMutants,
  ...watchesMutants,
  ...staleWatchMutants,
].sort((a, b) => (a.name < b.name ? -1 : 1));
