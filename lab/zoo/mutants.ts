import type { Mutant } from './mutant.ts';
import { adminMutants } from './mutants/admin.ts';
import { callMutants } from './mutants/calls.ts';
import { clientMutants } from './mutants/clients.ts';
import { conductMutants } from './mutants/conduct.ts';
import { connectionMutants } from './mutants/connections.ts';
import { coordinationMutants } from './mutants/coordination.ts';
import { diagnosticMutants } from './mutants/diagnostics.ts';
import { electionMutants } from './mutants/election.ts';
import { failoverMutants } from './mutants/failover.ts';
import { hostMutants } from './mutants/hosts.ts';
import { livelockMutants } from './mutants/livelocks.ts';
import { membershipMutants } from './mutants/membership.ts';
import { persistenceMutants } from './mutants/persistence.ts';
import { placementMutants } from './mutants/placement.ts';
import { readRequestMutants } from './mutants/read-requests.ts';
import { readMutants } from './mutants/reads.ts';
import { recoveryMutants } from './mutants/recovery.ts';
import { replicationMutants } from './mutants/replication.ts';
import { resourceMutants } from './mutants/resources.ts';
import { restartMutants } from './mutants/restart.ts';
import { serviceMutants } from './mutants/service.ts';
import { sessionMutants } from './mutants/sessions.ts';
import { snapshotMutants } from './mutants/snapshots.ts';
import { sqlDatabaseMutants, sqliteMutants } from './mutants/sqlite.ts';
import { storageMutants } from './mutants/storage.ts';
import { upgradeMutants } from './mutants/upgrades.ts';
import { whileLeaderMutants } from './mutants/while-leader.ts';

/**
 * All deliberate bugs (mutants) for mutation testing, sorted by name. `kontiki zoo` tests them in this order.
 */
export const mutants: readonly Mutant[] = [
  ...adminMutants,
  ...callMutants,
  ...clientMutants,
  ...conductMutants,
  ...connectionMutants,
  ...coordinationMutants,
  ...whileLeaderMutants,
  ...diagnosticMutants,
  ...electionMutants,
  ...failoverMutants,
  ...hostMutants,
  ...livelockMutants,
  ...membershipMutants,
  ...persistenceMutants,
  ...placementMutants,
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
].sort((a, b) => (a.name < b.name ? -1 : 1));
