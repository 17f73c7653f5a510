import type { MemberView } from '../cluster-view.ts';
import { type Note, queueNotes, queuesOf } from './queue-findings.ts';

/** These are notes and not problems, so that they do not hold up the deploy that corrects them. */
export function definitionNotesOf(members: readonly MemberView[]): Note[] {
  const all = members.flatMap(({ id, status }) => (status?.definition ? [{ id, ...status.definition }] : []));
  const idsOf = (some: typeof all): string => some.map(({ id }) => id).join(', ');
  const notes = [...new Set(all.flatMap(({ warnings }) => warnings))].map((warning) => ({
    kind: 'definition-warning',
    message: `On ${idsOf(all.filter(({ warnings }) => warnings.includes(warning)))}, ${warning}.`,
    advice: 'See docs/reference/definitions.md.',
  }));
  const replaying = all.filter(
    ({ replicate, handlersMayChange }) => replicate === 'writes' && !handlersMayChange,
  );
  if (replaying.length > 0)
    notes.push({
      kind: 'commands-replayed',
      message: `A restart of ${idsOf(replaying)} would still run the commands from before \`replicate: 'writes'\`.`,
      advice: 'Change no handler until each member has finished its snapshot, and this note is gone.',
    });
  const failing = all.find(({ failingTimers }) => failingTimers)?.failingTimers;
  if (failing !== undefined) {
    const { name, attempts, message } = failing.example;
    const count = failing.count === 1 ? 'One timer fails' : `${failing.count} timers fail`;
    notes.push({
      kind: 'timers-failing',
      message: `${count}. Attempt ${attempts} of ${JSON.stringify(name)} ended with ${JSON.stringify(message)}.`,
      advice: "The leader's log has the stack. Deploy a fix, and the timers are retried within five minutes.",
    });
  }
  return [...notes, ...queuesOf(members).flatMap(queueNotes)];
}
