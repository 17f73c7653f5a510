import type { ProposalList } from '../../../../src/node/proposals/proposal-list.ts';
import type { ProposalQueue } from '../../../../src/node/proposals/proposal-queue.ts';
import { bytesOf, type QueuedProposal } from '../../../../src/node/proposals/queued-proposal.ts';
import type { RaftState } from '../../../../src/raft/state.ts';

/** The places in which a member's own commands wait. The docs list them under "Where a command can wait". */
export type WaitingProposals = Pick<
  ProposalQueue<unknown, unknown>,
  'held' | 'queued' | 'outgoing' | 'hold' | 'unsettled'
>;

/**
 * Checks the invariants of a member's waiting commands, and returns one message per violation. A callback at
 * the end of a drain can break the last one until the next drain.
 */
export function checkProposalInvariants(queue: WaitingProposals, state: RaftState): string[] {
  const findings: string[] = [];
  const check = (condition: boolean, name: string): void => {
    if (!condition) findings.push(`${state.self.id}: ${name}`);
  };
  const { held, queued, outgoing } = queue;
  const places: Record<string, ProposalList> = { held, queued, outgoing: outgoing.waiting };
  for (const [place, { all, bytes, highPriorityBytes, hasHighPriority }] of Object.entries(places)) {
    check(bytes === bytesOf(all), `the ${place} commands have ${bytesOf(all)} bytes, but count as ${bytes}`);
    check(
      highPriorityBytes === bytesOf(all.filter(isHighPriority)),
      `the ${place} commands miscount the reserve`,
    );
    check(hasHighPriority || !all.some(isHighPriority), `a command of high priority is ${place} unnoticed`);
    check(
      !all.some((one) => isAwaited(one) && one.request.inLog),
      `a command is ${place}, but counts as appended`,
    );
  }
  const waiting = [...outgoing.waiting.all, ...queued.all, ...held.all].filter(isAwaited);
  check(new Set(waiting).size === waiting.length, 'a command waits in two places');
  check(
    waiting.length <= queue.unsettled,
    `${waiting.length} commands wait, but only ${queue.unsettled} count as pending`,
  );

  check(!held.all.some(isHighPriority), 'a command of high priority is held');
  check(
    held.length === 0 || queue.hold !== null,
    'commands are held at an open gate, so new ones overtake them',
  );
  // An empty log makes no progress that could release them, so they would wait for ever.
  const hasWork = state.log.lastIndex > state.appliedIndex || queued.length + outgoing.unanswered > 0;
  check(
    hasWork || !held.all.some(isAwaited),
    'commands are held, although no other is on its way to the state machine',
  );
  return findings;
}

const isAwaited = ({ request }: QueuedProposal): boolean => !request.settled;
const isHighPriority = (proposal: QueuedProposal): boolean => proposal.isHighPriority;
