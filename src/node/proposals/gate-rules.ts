// The arithmetic of `ProposalGate`, as pure functions. Each factor is either *derived*, which means that the
// argument beside it fixes its value, or *fitted*, which means that it was chosen by trial on workloads. The
// factors interact, so run the comparison of releases after any change (docs/internals/comparing-releases.md).
//
// ## A surge in numbers
//
// Three members take 10 ms for an entry. Their election timeout is 1 s, calls have a timeout of 5 s, and the
// links take no time. A surge on n1 has put 200 entries into the log, which is 2 s of work, so the gates close.
//
// 1. A new command on n1 would be applied after 2 s of its 5, so its urgency is 0.4. The window is 350 ms, or
//    35 entries, and the log is far beyond it. The share is 200 * 0.4 / 4 = 20 entries, so 20 commands pass.
// 2. While those 20 wait in the log, n1 has used its share, and the log shrinks. At 100 entries, n1's oldest
//    held command has waited for 1.2 s and needs 1 s more. Its urgency is 0.44 and its share 11, so none passes.
// 3. A command now arrives on n2, which has nothing in the log. Its urgency is 0.2 and its share 5, so it
//    passes at once, and is answered after 1 s.
// 4. The surge goes on, and n1's oldest command reaches an urgency of 0.9. The window is 47.5 entries, less a
//    quarter of n1's own in the log. With 37 there, two more pass, and with 38, none. The log thus stays at
//    about 0.4 s of work. The excess waits on n1, which drops it when it is too late, and is never applied.
import type { TimedCall } from '../../common/requests/backlog.ts';
import type { Index } from '../../raft/log/entry.ts';
import { TIME_FORMAT, type Versions } from '../../storage/library-format.ts';

/** The log as one member sees it. */
export interface LogLoad {
  /** The entries that are not applied yet, including this member's commands on their way to the log. */
  readonly backlog: number;
  readonly msPerEntry: number;
  /** The fewest entries that must wait for the state machine to keep its pace. */
  readonly entriesMin: number;
  /** The time that a command of this member spends on the network. */
  readonly linksMs: number;
  readonly memberCount: number;
  readonly electionTimeoutMs: number;
  /** The node's default timeout of a call. */
  readonly requestTimeoutMs: number;
}

/** How strongly a member asks for room in the log. */
export interface Demand {
  /** The urgency of its commands, which widens its window. */
  readonly urgency: number;
  /** How much of its largest share it may use, from 0 to 1. */
  readonly claim: number;
}

/** Commands that have passed a closed gate together. */
export interface PassedBatch {
  /** The index by which they should be applied. */
  readonly lastIndex: Index;
  readonly count: number;
}

/** Returns whether a call can finish in time behind `ahead` held commands, if it takes `safetyFactor` times the estimate. */
export type CanFinish = (call: TimedCall, ahead: number, safetyFactor?: number) => boolean;

/**
 * The leader does not know the timeouts of forwarded commands, so it assumes the highest demand. The urgency
 * is a little above 1, because their member saw an older log when it let them pass. Fitted.
 */
export const FORWARDED_DEMAND: Demand = { urgency: 1.2, claim: 1 };
/**
 * The window at urgency 0, in election timeouts of work. It doubles at urgency 1, and so stays well below the
 * one election timeout at which a leader counts as behind. Fitted.
 */
const WINDOW_MIN_TIMEOUTS = 1 / 4;
/**
 * How much each of a member's pending entries narrows its window. Among members of equal urgency, the one
 * with less in the log then goes first. Otherwise the leader would always win. Fitted.
 */
const PENDING_WEIGHT = 1 / 4;
/**
 * The shares that no member gets. Derived: n shares of 1/n would replace every applied entry, and so keep a
 * log long. One is the fewest spare shares with which the log shrinks.
 */
const SPARE_SHARES = 1;
/** A later command hurries the first if the first one's timeout is at least this multiple of its own. Fitted. */
const HURRY_TIMEOUT_RATIO = 2;
/** A command that could only just finish hurries no other, because its member would take turns in vain. Fitted. */
const HURRY_SAFETY_FACTOR = 1.5;
/** The allowance for the estimate's error when a command enters the log beyond its member's room. Fitted. */
const OVERFLOW_SAFETY_FACTOR = 1.1;

/**
 * Returns how many more commands a member may put into the log, which is the most that one of three rules
 * allows: its window, its share, or the entries that the state machine needs to keep its pace.
 *
 * @param pending - The member's entries in the backlog (`pendingEntries`).
 */
export function roomInLog(load: LogLoad, { urgency, claim }: Demand, pending: number): number {
  const { backlog, entriesMin } = load;
  // Commands that have passed may never reach the log, and must not keep others out of an empty one.
  const charged = Math.min(pending, backlog);
  const inWindow = windowOf(load, urgency) - PENDING_WEIGHT * charged - backlog;
  const inShare = shareOf(load, claim) - charged;
  return Math.ceil(Math.max(0, inWindow, inShare, entriesMin - backlog));
}

/** Returns the length, in entries, up to which commands of this urgency may fill the backlog. */
function windowOf({ linksMs, electionTimeoutMs, msPerEntry }: LogLoad, urgency: number): number {
  return (linksMs + (1 + urgency) * electionTimeoutMs * WINDOW_MIN_TIMEOUTS) / msPerEntry;
}

/**
 * Returns how many entries a member may have in a backlog of any length. Work beyond the default timeout
 * does not raise the share, because an ordinary call cannot wait for it.
 */
function shareOf({ backlog, requestTimeoutMs, msPerEntry, memberCount }: LogLoad, claim: number): number {
  const counted = Math.min(backlog, requestTimeoutMs / msPerEntry);
  return (counted * claim) / (memberCount + SPARE_SHARES);
}

/**
 * Returns how many entries of the backlog are due to these batches, none of which is fully applied.
 *
 * Each batch is charged for the time and stamp records that the leader puts before it. Derived: the backlog
 * includes those records, so without the charge the shares add up to more than the whole, and the log grows
 * until every command is late. The charge is an upper bound, because batches can share a record.
 */
export function pendingEntries(
  batches: readonly PassedBatch[],
  appliedIndex: Index,
  active: Versions,
): number {
  const records = Number(active.format >= TIME_FORMAT) + Number(active.stamped === true);
  let pending = 0;
  for (const { count, lastIndex } of batches) pending += records + Math.min(count, lastIndex - appliedIndex);
  return pending;
}

/** When a member looks at its held commands, and how long one that passed then would wait to be applied. */
export interface Outlook {
  readonly now: number;
  readonly waitMs: number;
}

/**
 * Returns the demand of a member that holds these commands, oldest first.
 *
 * The first command sets the urgency, by its own timeout, so an import with minutes to spare makes way for
 * other members. But commands pass in order, so the urgency is 1 while one with a much shorter timeout waits
 * behind it. A member claims no share while all its commands would time out, because they would only add work.
 */
export function demandOf(held: readonly TimedCall[], { now, waitMs }: Outlook, canFinish: CanFinish): Demand {
  const [first] = held;
  if (first === undefined) return { urgency: 0, claim: 0 };
  const isHurried = held.some(
    (call, ahead) =>
      HURRY_TIMEOUT_RATIO * call.timeoutMs <= first.timeoutMs && canFinish(call, ahead, HURRY_SAFETY_FACTOR),
  );
  const urgency = isHurried ? 1 : Math.min(1, (now - first.begunAt + waitMs) / first.timeoutMs);
  return { urgency, claim: held.some((call) => canFinish(call, 0)) ? urgency : 0 };
}

/**
 * Returns how many of the first held commands must wait in the log instead, to free `excessBytes`. The count
 * stops at a command that cannot finish in time, because it would be applied for nothing.
 */
export function overflowCount(
  held: readonly (TimedCall & { readonly payload: Uint8Array })[],
  excessBytes: number,
  canFinish: CanFinish,
): number {
  let freedBytes = 0;
  for (const [ahead, call] of held.entries()) {
    if (freedBytes >= excessBytes || !canFinish(call, ahead, OVERFLOW_SAFETY_FACTOR)) return ahead;
    freedBytes += call.payload.length;
  }
  return held.length;
}
