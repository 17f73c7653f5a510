import type { MembershipWish } from '../../../lab/model/scenario/scenario.ts';
import type { ResolvedChange } from '../../../lab/worlds/faults/world.ts';

const nothing = { add: [], addLearners: [], promote: [], replace: [] } as const;

/** A membership change that changes nothing, as a scenario specifies it and as the lab resolves it. */
export const emptySpec: MembershipWish = { ...nothing, demote: null, remove: null };
export const emptyChange: ResolvedChange = { ...nothing, demote: [], remove: [] };
