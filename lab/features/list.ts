import { withDamage } from '../generators/generate-damage.ts';
import { withDivergence } from '../generators/generate-divergence.ts';
import { withMemoryBounds, withSmallLimits } from '../generators/generate-limits.ts';
import { callsFeature } from './calls/feature.ts';
import { withAdminCalls } from './calls/generate.ts';
import type { Feature } from './contract.ts';
import { coordinationFeature } from './coordination/feature.ts';
import { drillsFeature } from './drills/feature.ts';
import { failoverFeature } from './failover/feature.ts';
import { hostsFeature } from './hosts/feature.ts';
import { longQueriesFeature } from './long-queries/feature.ts';
import { persistenceFeature } from './persistence/feature.ts';
import { placementFeature } from './placement/feature.ts';
import { slicesFeature } from './slices/feature.ts';
import { tcpFeature } from './tcp/feature.ts';
import { telemetryFeature } from './telemetry/feature.ts';
import { upgradesFeature } from './upgrades/feature.ts';

/**
 * The features of the lab. Their settings are listed, and their generators and hooks are called, in this order. A
 * change of the order changes the scenario that the fuzzer generates for a seed.
 */
export const features: readonly Feature[] = [
  hostsFeature,
  { name: 'damage', generate: withDamage },
  callsFeature,
  { name: 'limits', generate: withSmallLimits },
  tcpFeature,
  drillsFeature,
  { name: 'divergence', generate: withDivergence },
  upgradesFeature,
  persistenceFeature,
  { name: 'memory bounds', generate: withMemoryBounds },
  coordinationFeature,
  failoverFeature,
  { name: 'admin', generateLast: withAdminCalls },
  longQueriesFeature,
  telemetryFeature,
  placementFeature,
  slicesFeature,
];
