import type { MembershipProgress } from '../../raft/event.ts';

type CatchingUp = Extract<MembershipProgress, { readonly phase: 'catching-up' }>;

/** The progress of a membership change, as the admin API reports it. */
export type AdminProgress =
  | Exclude<MembershipProgress, CatchingUp>
  | {
      readonly phase: 'catching-up';
      readonly members: readonly (CatchingUp['members'][number] & {
        /** Present while the member receives a snapshot, during which `behind` does not fall. */
        readonly snapshot?: { readonly receivedBytes: number; readonly totalBytes: number };
      })[];
    };
