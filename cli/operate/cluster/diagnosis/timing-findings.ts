import type { MemberView } from '../cluster-view.ts';

interface TimingNote {
  readonly kind: string;
  readonly message: string;
  readonly advice: string;
}

/**
 * Returns a note if a voter's heartbeats are too rare for the election timeout of another member. Whenever that voter leads, the
 * other member keeps losing its leader. Any other difference is harmless, and normal during a rolling change.
 */
export function timingNotesOf(members: readonly MemberView[]): TimingNote[] {
  const timed = members.flatMap(({ id, membership, status }) =>
    status === null ? [] : [{ id, membership, ...status.timing }],
  );
  const shortestMs = Math.min(...timed.map(({ electionTimeoutMinMs }) => electionTimeoutMinMs));
  const slow = timed.filter((one) => one.membership !== 'learner' && one.heartbeatIntervalMs >= shortestMs);
  if (slow.length === 0) return [];
  const impatient = timed.filter((one) =>
    slow.some((it) => it.heartbeatIntervalMs >= one.electionTimeoutMinMs),
  );
  const heartbeats = slow.map((one) => `${one.id} (${one.heartbeatIntervalMs} ms)`).join(', ');
  const timeouts = impatient.map((one) => `${one.id} (${one.electionTimeoutMinMs} ms)`).join(', ');
  return [
    {
      kind: 'heartbeat-outlasts-timeout',
      message: `The heartbeat interval of ${heartbeats} outlasts the election timeout of ${timeouts}. A member is often not ready while its leader's heartbeats are that rare.`,
      advice:
        'Lower `heartbeatIntervalMs` on every member before you lower the election timeouts: see docs/guide/choosing-settings.md.',
    },
  ];
}
