import type { LeaderAddress } from '../../common/errors.ts';
import type { MembershipOptions, RequestedChange } from '../../common/requests/membership.ts';
import type { RequestOptions } from '../../common/requests/request.ts';
import type { ConsistencyCheck, RepairStateOptions, StateRepaired } from '../../common/status/consistency.ts';
import type { NodeStatus } from '../../common/status/node-status.ts';
import type { Metrics } from '../../metrics/catalogue.ts';
import type { NodeId } from '../../raft/identity.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import type { Configuration } from '../../raft/membership/configuration.ts';
import type { AnyNodeParts } from '../runtime/served-parts.ts';
import type { ActivationOptions } from '../versions/activation-request.ts';

/** The replica that an admin call operates on. */
export interface AdminTarget {
  /** The public methods of the `RaftNode`. Importing the class would form a cycle. */
  readonly node: {
    status(): NodeStatus;
    metrics(): Metrics;
    changeMembership(change: RequestedChange, options: MembershipOptions): Promise<Configuration>;
    abortMembershipChange(options: RequestOptions): Promise<Configuration>;
    transferLeadership(to: NodeId | null, options: RequestOptions): Promise<LeaderAddress>;
    activateVersion(version: number, options: ActivationOptions): Promise<void>;
    snapshot(): Promise<SnapshotMeta | null>;
    backup(): AsyncGenerator<Uint8Array>;
    checkConsistency(options: RequestOptions): Promise<ConsistencyCheck>;
    repairState(options: RepairStateOptions): Promise<StateRepaired>;
  };
  readonly parts: AnyNodeParts;
}
