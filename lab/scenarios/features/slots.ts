/** The features that have runs of their own in each cycle of a general campaign (lab/kontiki-tests/fuzz/run-schedule.ts). */

import { archiveFeature } from './archive/feature.ts';
import { callersFeature } from './callers/feature.ts';
import type { Feature } from './contract.ts';
import { writesFeature } from './definition/writes/feature.ts';
import { queuesFeature } from './queues/feature.ts';
import { serviceWritesFeature } from './service/feature.ts';
import { storageFeature } from './storage/feature.ts';
import { connectionsFeature } from './tcp/feature.ts';
import { tenantsFeature } from './tenants/feature.ts';

export const CYCLE = 50;
/** These runs of each cycle always have the same focus. The guide teaches replicated writes, and calls them through `start()`. */
export const FIXED_SLOTS: ReadonlyMap<number, Feature> = new Map([
  ...[1, 7, 13, 20, 26, 32, 38, 45].map((slot) => [slot, writesFeature] as const),
  ...[43, 46, 48].map((slot) => [slot, serviceWritesFeature] as const),
  [49, tenantsFeature],
]);
/** These focuses borrow the slots of rarer ones, in the cycles in which those are not due. That is at least every second cycle. */
export const LENT_SLOTS: ReadonlyMap<number, Feature> = new Map([
  ...[2, 10, 23, 35].map((slot) => [slot, storageFeature] as const),
  [47, connectionsFeature],
]);
/** One run in this many focuses on a recent feature. */
export const RECENT_EVERY = 5;
/**
 * The features of the latest two releases take those runs in this order. Queues and leases share one feature, which therefore has
 * two turns. A test fails once a feature here is older: give it a share in `LENT_SLOTS` or `focusPerMille` instead.
 */
export const RECENT_FEATURES: readonly { readonly feature: Feature; readonly since: string }[] = [
  { feature: queuesFeature, since: '0.13.0' },
  { feature: callersFeature, since: '0.13.0' },
  { feature: queuesFeature, since: '0.13.0' },
  { feature: archiveFeature, since: '0.14.0' },
];
/** These focuses get only the runs above. Each other one also owns a slot, which it uses when it is due. */
export const WITHOUT_OWN_SLOT: readonly Feature[] = [
  serviceWritesFeature,
  tenantsFeature,
  ...LENT_SLOTS.values(),
  ...RECENT_FEATURES.map(({ feature }) => feature),
];
/** In the slots of this focus, the faults wait until its definition is active. */
export const WITH_LEAD_IN: Feature = writesFeature;
