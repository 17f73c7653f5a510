import type { PlacedCommand } from '../../replica/writer-hooks.ts';
import { decide, decodeCommand, type Work } from '../commands/commands.ts';
import type { WriteLock } from '../commands/write-lock.ts';
import type { CommandFormat } from '../protocol/protocol.ts';

/** The work that a command is expected to have, and the command's encoded size. */
export type UpcomingWork = Work & { readonly bytes: number };

const UPCOMING_BYTES_MAX = 128 * 1024;

/**
 * Predicts the work of the commands that follow the current one, by deciding them on a copy of the write
 * lock.
 *
 * **The prediction can be wrong.** The node skips a command that its session has seen already, or whose
 * session is gone (dissertation 6.3), and a commit can fail. The copy knows of neither. It may then run a
 * command that the real lock holds back, or grant the lock at another command, which gives a transaction
 * another time and other random values. Replicas batch entries differently, so they would diverge. An outcome
 * therefore counts only if `isSameWork` confirms its prediction.
 */
export function predictWork(
  commands: Iterable<PlacedCommand>,
  lock: WriteLock,
  format: CommandFormat,
  countMax: number,
): UpcomingWork[] {
  const upcoming: UpcomingWork[] = [];
  let copy: WriteLock | undefined;
  let total = 0;
  for (const { command: value, meta, bytes } of commands) {
    const command = decodeCommand(value, format);
    total += bytes;
    if (command === null || total > UPCOMING_BYTES_MAX) break;
    copy ??= lock.copy();
    const decision = decide(command, meta, copy, format);
    if ('sql' in decision && upcoming.push({ ...decision, bytes }) >= countMax) break;
  }
  return upcoming;
}

/**
 * Whether the real lock has decided the predicted work. Committed entries never change, so the index stands
 * for the SQL.
 */
export function isSameWork(predicted: Work, { meta, granted }: Work): boolean {
  return (
    predicted.meta.index === meta.index &&
    predicted.meta.stamp?.seed === meta.stamp?.seed &&
    predicted.granted?.seed === granted?.seed &&
    predicted.granted?.time === granted?.time
  );
}
