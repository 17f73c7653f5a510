import type { ResolvedChange } from '../../../lab/faults/world.ts';
import type { MembershipWish } from '../../../lab/scenario/scenario.ts';

const nothing = { add: [], addLearners: [], promote: [], replace: [] } as const;

/** A membership change that changes nothing, as a scenario specifies it and as the lab resolves it. */
export const emptySpec: MembershipWish = { ...nothing, demote: null, remove: null };
export const emptyChange: ResolvedChange = { ...nothing, demote: [], remove: [] };
