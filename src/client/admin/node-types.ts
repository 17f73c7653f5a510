// biome-ignore-all lint/plugin: The admin API takes and returns the node's own types. No code of the node is loaded.
export type { ConsistencyCheck } from '../../node/peers/consistency/checks.ts';
export type { RepairStateOptions } from '../../node/peers/consistency/state-repair.ts';
export type { StateRepaired } from '../../node/peers/consistency/verdict.ts';
export type { MembershipOptions } from '../../node/requests/membership-requests.ts';
export type { RequestedChange } from '../../node/requests/requested-change.ts';
export type { NodeStatus } from '../../node/status/status.ts';
