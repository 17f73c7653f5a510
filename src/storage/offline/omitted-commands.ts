import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { sizes } from '../../platform/sizes.ts';
import type { Entry, Index } from '../../raft/log/entry.ts';
import { RecoveryRefused } from '../errors.ts';
import { sessionCommandKey } from '../library-format.ts';
import type { OpenedCopy } from './survivor.ts';

/**
 * Returns the indexes of the commands that a recovery is asked to omit, and of their retries. A client resends a
 * command that gets no answer, and the session would apply the first copy that is left in the log.
 *
 * @throws RecoveryRefused (`wrong-options`) if an index is not that of a command after the snapshot.
 */
export async function omittedCommands({ held, log }: OpenedCopy, omit: readonly Index[]): Promise<Index[]> {
  const [first, to] = [held.log.snapshot.index + 1, held.log.lastIndex];
  const keys = new Set<string | null>();
  for (const index of omit) {
    if (!Number.isInteger(index) || index < first || index > to)
      refuse(`the entries after the chosen survivor's snapshot are ${first} to ${to}, found ${index}`);
    const [entry] = await log.read({ from: index, to: index, bytesMax: sizes.sequentialReadBytes });
    const key = keyOf(entry as Entry);
    if (key === null) refuse(`entry ${index} is not a command`);
    keys.add(key);
  }
  const indexes: Index[] = [];
  for (let from = first; from <= to;) {
    const piece = await log.read({ from, to, bytesMax: sizes.sequentialReadBytes });
    from += piece.length;
    for (const entry of piece) if (keys.has(keyOf(entry))) indexes.push(entry.index);
  }
  return indexes;
}

/** Returns a text that only the attempts of one command share, or null if the entry is not a command. */
function keyOf(entry: Entry): string | null {
  if (entry.kind === 'command') return `entry ${entry.index}`;
  return entry.kind === 'session' ? sessionCommandKey(bufferOf(entry.payload)) : null;
}

function refuse(why: string): never {
  throw new RecoveryRefused('wrong-options', `omit: ${why}`);
}
