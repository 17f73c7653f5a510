import type { LeaderAddress } from '../../common/errors.ts';
import type { NodeId, RequestId } from '../../raft/identity.ts';
import type { Raft } from '../../raft/raft.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Boot } from './boot.ts';
import type { RequestKind } from './instruments.ts';

/**
 * The view of `Replica` for the components that it drives, such as the request queues. They call the replica
 * directly, but importing its class would form a cycle. See `Replica` for the meaning of each member.
 */
export interface ReplicaHandle {
  readonly boot: Boot | null;
  readonly running:
    | (WaitingBoot & { readonly memory?: { refusalOf(command: unknown): Error | null } | null })
    | null;
  readonly lost?: { readonly report: string } | null;
  readonly lastState: RaftState | null;
  readonly stopped: Error | null | undefined;
  readonly isClosing: boolean;
  readonly leader: LeaderAddress | null;
  refuseWhenStopped(kind?: RequestKind): void;
  wake(): void;
  wakeIfQuiescent(): boolean;
  input(feed: (now: number, core: Raft) => void): void;
  withCore<T>(act: (now: number, core: Raft) => T): T | null;
  requestRead(lease: boolean): RequestId | null;
  cancelRead(readId: RequestId): void;
  staleness(): number | null;
}

/**
 * The inputs for explaining, in an error message, why a request is still waiting: the Raft core's state, and
 * the replica's progress in bootstrapping or joining a cluster.
 */
export interface WaitingBoot {
  readonly state: RaftState;
  readonly startup: {
    readonly retirement?: { readonly report: string | null };
    readonly diagnostics: { whyNotAdmitted(): string; whySilent(ids: readonly NodeId[]): string[] };
  };
  readonly releases?: { refusalOf(id: NodeId): string | null };
  readonly boots?: { readonly rollbacks: { readonly report: string | null } };
  readonly gate?: { readonly isClosed: boolean };
  readonly agreement?: {
    readonly whyProposalsArePaused: string | null;
    readonly isTrying?: boolean;
    readonly notices?: { readonly isObeying: boolean };
  };
}
