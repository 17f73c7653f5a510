import type { SessionCommand } from '../../common/sessions/session-record.ts';
import type { Proposed } from '../../node/base/leader-stage.ts';
import type { PluginNode } from '../../node/runtime/plugin.ts';
import type { AppliedSessions } from '../../node/sessions/applied-sessions.ts';
import { stampOfCall } from '../../node/time/stamp-table.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Stamp } from '../../storage/library-format.ts';
import { DecodingBudget } from './decoding-budget.ts';
import { commandIn, type DecodedCommand } from './upcoming-commands.ts';
import type { Candidate } from './writer-hooks.ts';

/** The proposals with which one member takes part in a trial. */
export interface Offer {
  readonly proposals: readonly Proposed[];
  readonly arrivedAt: number;
}

export interface OfferedCandidate extends Candidate {
  readonly offer: Offer;
  /** The candidate's position among the offer's proposals. */
  readonly position: number;
  /** Whether an earlier proposal may end a session, after which nothing is predictable until it has been applied. */
  readonly mustWait: boolean;
}

/** Returns the commands that the state machine would get if the offers were appended now, each after a record of the stamp. */
export function candidatesOf(
  offers: readonly Offer[],
  { state, stamp, now }: { readonly state: RaftState; readonly stamp: Stamp; readonly now: number },
  { codec, sessions, versions }: Pick<PluginNode, 'codec' | 'sessions' | 'versions'>,
): OfferedCandidate[] {
  const candidates: OfferedCandidate[] = [];
  const executes = sessionFilter(sessions.applied);
  const [term, version] = [state.hardState.term, versions.active.stateMachine];
  let index = state.log.lastIndex;
  let mayEndSession = false;
  const budget = new DecodingBudget();
  for (const offer of offers) {
    index += 1;
    for (const [position, proposal] of offer.proposals.entries()) {
      index += 1;
      // A trial needs one candidate to make progress.
      if (!budget.takes(proposal) && candidates.length > 0)
        return [...candidates, postponed(offer, position, { index, term, version })];
      const decoded = commandIn(proposal, codec);
      const mustWait = mayEndSession;
      mayEndSession ||= endsSessions(decoded, sessions.applied);
      if (decoded === null || !executes(decoded.record)) continue;
      candidates.push({
        offer,
        position,
        mustWait,
        command: decoded.command,
        bytes: proposal.payload.length,
        meta: { index, term, version, stamp: stampOfCall(stamp, index) },
        timeoutMs: proposal.timeoutMs,
        waitedMs: now - (proposal.begunAt ?? offer.arrivedAt),
      });
    }
  }
  return candidates;
}

/** Returns a candidate that only marks where the trial ends, because no further command may be decoded. */
function postponed(offer: Offer, position: number, meta: Candidate['meta']): OfferedCandidate {
  return {
    offer,
    position,
    meta,
    mustWait: true,
    command: null,
    bytes: 0,
    timeoutMs: undefined,
    waitedMs: 0,
  };
}

/** Returns a function that is given the next session commands in order, and says which of them will be executed. */
function sessionFilter({ table }: AppliedSessions): (record: SessionCommand | null) => boolean {
  const sessions = new Map<number, { lowestUnanswered: number; readonly executed: Set<number> }>();
  return (record) => {
    if (record === null) return true;
    const session = sessions.get(record.id.index) ?? { lowestUnanswered: 0, executed: new Set() };
    sessions.set(record.id.index, session);
    session.lowestUnanswered = Math.max(session.lowestUnanswered, record.lowestUnanswered);
    const isNew = record.sequence >= session.lowestUnanswered && !session.executed.has(record.sequence);
    if (!isNew || !table.wouldExecute(record)) return false;
    session.executed.add(record.sequence);
    return true;
  };
}

/** A proposal without a command closes a session, or opens one and may evict another. A timestamp can make one expire. */
function endsSessions(decoded: DecodedCommand | null, { table }: AppliedSessions): boolean {
  return decoded === null || (decoded.record?.stampMs ?? 0) > table.nextExpiryMs;
}
