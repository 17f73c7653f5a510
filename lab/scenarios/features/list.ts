import { withMemoryBounds } from '../generators/generate-limits.ts';
import { archiveFeature } from './archive/feature.ts';
import { burstsFeature } from './bursts/feature.ts';
import { callersFeature } from './callers/feature.ts';
import { adminFeature, callsFeature } from './calls/feature.ts';
import { catchUpFeature } from './catch-up/feature.ts';
import type { Feature } from './contract.ts';
import { coordinationFeature } from './coordination/feature.ts';
import { modelFeature } from './coordination/model/feature.ts';
import { newClientsFeature } from './definition/deploys/feature.ts';
import { definitionFeature } from './definition/feature.ts';
import { slowSchemasFeature } from './definition/schemas/feature.ts';
import { watchesFeature } from './definition/watches/feature.ts';
import { writesFeature } from './definition/writes/feature.ts';
import { distanceFeature } from './distance/feature.ts';
import { drillsFeature } from './drills/feature.ts';
import { failoverFeature } from './failover/feature.ts';
import { hostsFeature } from './hosts/feature.ts';
import { jobsFeature } from './jobs/feature.ts';
import { longQueriesFeature } from './long-queries/feature.ts';
import { membersFeature } from './members/feature.ts';
import { priorityFeature } from './members/priority-leads.ts';
import { overloadFeature } from './overload/feature.ts';
import { patienceFeature } from './patience/feature.ts';
import { persistenceFeature } from './persistence/feature.ts';
import { placementFeature } from './placement/feature.ts';
import { lastingLinksFeature, progressFeature, refusalsFeature } from './progress/feature.ts';
import { queuesFeature } from './queues/feature.ts';
import { readsFeature } from './reads/feature.ts';
import { serviceFeature, serviceWritesFeature } from './service/feature.ts';
import { sizesFeature } from './sizes/feature.ts';
import { slicesFeature } from './slices/feature.ts';
import { slowDisksFeature } from './slow-disks/feature.ts';
import { damageFeature, divergenceFeature, limitsFeature, standardFeatures } from './standard.ts';
import { storageFeature } from './storage/feature.ts';
import { connectionsFeature, slowTcpFeature, tcpFeature } from './tcp/feature.ts';
import { telemetryFeature } from './telemetry/feature.ts';
import { tenantsFeature } from './tenants/feature.ts';
import { hookFeatures, upgradesFeature } from './upgrades/feature.ts';
import { volumesFeature } from './volumes/feature.ts';

/**
 * The features of the lab. Their settings are listed, and their generators and hooks are called, in this order. A
 * change of the order changes the scenario that the fuzzer generates for a seed.
 */
export const features: readonly Feature[] = [
  ...standardFeatures,
  hostsFeature,
  damageFeature,
  volumesFeature,
  callsFeature,
  limitsFeature,
  tcpFeature,
  drillsFeature,
  divergenceFeature,
  upgradesFeature,
  ...hookFeatures,
  persistenceFeature,
  { name: 'memory bounds', generate: withMemoryBounds },
  coordinationFeature,
  jobsFeature,
  modelFeature,
  definitionFeature,
  failoverFeature,
  adminFeature,
  longQueriesFeature,
  telemetryFeature,
  placementFeature,
  overloadFeature,
  // The check of priorities needs running members, so it precedes `serviceFeature`, whose last check closes them.
  priorityFeature,
  serviceFeature,
  slicesFeature,
  readsFeature,
  distanceFeature,
  progressFeature,
  refusalsFeature,
  membersFeature,
  burstsFeature,
  slowTcpFeature,
  lastingLinksFeature,
  patienceFeature,
  catchUpFeature,
  sizesFeature,
  writesFeature,
  watchesFeature,
  slowDisksFeature,
  serviceWritesFeature,
  tenantsFeature,
  newClientsFeature,
  storageFeature,
  connectionsFeature,
  slowSchemasFeature,
  callersFeature,
  queuesFeature,
  archiveFeature,
];
