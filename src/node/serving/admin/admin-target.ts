import type { LeaderAddress } from '../../../common/errors.ts';
import type { RequestOptions } from '../../../common/requests/request.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { NodeId } from '../../../raft/identity.ts';
import type { SnapshotMeta } from '../../../raft/log/snapshot.ts';
import type { Configuration } from '../../../raft/membership/configuration.ts';
import type { ConsistencyCheck } from '../../peers/consistency/checks.ts';
import type { Consistency } from '../../peers/consistency/consistency.ts';
import type { RepairStateOptions } from '../../peers/consistency/state-repair.ts';
import type { StateRepaired } from '../../peers/consistency/verdict.ts';
import type { ActivationOptions } from '../../peers/versions/activation-request.ts';
import type { MembershipOptions } from '../../requests/membership-requests.ts';
import type { RequestedChange } from '../../requests/requested-change.ts';
import type { Replica, ReplicaParts } from '../../runtime/replica.ts';

/** The replica that an admin call operates on. */
export interface AdminTarget {
  /** The public methods of the `RaftNode`. Importing the class would form a cycle. */
  readonly node: {
    status(): object;
    changeMembership(change: RequestedChange, options: MembershipOptions): Promise<Configuration>;
    abortMembershipChange(options: RequestOptions): Promise<Configuration>;
    transferLeadership(to: NodeId | null, options: RequestOptions): Promise<LeaderAddress>;
    activateVersion(version: number, options: ActivationOptions): Promise<void>;
    snapshot(): Promise<SnapshotMeta | null>;
    backup(): AsyncGenerator<Uint8Array>;
    checkConsistency(options: RequestOptions): Promise<ConsistencyCheck>;
    repairState(options: RepairStateOptions): Promise<StateRepaired>;
  };
  readonly parts: Pick<ReplicaParts, 'reads' | 'settings' | 'applier'> & {
    readonly clock: Clock;
    readonly replica: Replica;
    readonly consistency: Pick<Consistency, 'isolation'>;
  };
}
