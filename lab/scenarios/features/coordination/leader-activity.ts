import type { RaftNode } from '../../../../src/index.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { Participant } from './participant.ts';

/** The node of the member that a participant runs in. */
export type Member = Pick<RaftNode<never, unknown, never, unknown>, 'whileLeader' | 'status'>;

const STEP_INTERVAL_MS = 100;

/**
 * Runs work with `whileLeader` until `signal` aborts. The work records the member's own view at each step. It uses
 * the member's clock, so it is paused with the member, but not with the participant.
 */
export async function workWhileLeader(
  participant: Participant,
  member: Member,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  let runs = 0;
  await participant.attempt(() =>
    member.whileLeader(
      async (leadership) => {
        runs += 1;
        const by = `${participant.name}/run-${runs}`;
        while (!leadership.signal.aborted) {
          const { id, role, term, appliedIndex } = member.status();
          const leads = role === 'leader' && term === leadership.term;
          participant.record({
            kind: 'leader-worked',
            by,
            member: id,
            term: leadership.term,
            leads,
            appliedIndex,
          });
          await new Promise<void>((resolve) => clock.setTimer(STEP_INTERVAL_MS, resolve));
        }
      },
      { signal },
    ),
  );
}
