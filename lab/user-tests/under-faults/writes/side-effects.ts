import { FaultFound } from '../fault.ts';
import { firstChangedKey } from '../instance/external-state.ts';
import type { Subject } from '../instance/subject.ts';

/**
 * Checks that handlers keep no state outside the tables. The first run fills any cache, so an object that a second run
 * with the same time and randomness changes again is no cache.
 *
 * Different outcomes alone prove nothing, because a package can have randomness that the seed does not reach. They are a
 * fault if the handlers also change a variable, such as a counter of ids.
 *
 * @param first - The outcome of the first run, as text.
 * @param run - Runs the same handlers again, and returns their outcome.
 * @throws FaultFound
 */
export async function checkNoSideEffects(
  { externalState }: Subject,
  first: string,
  run: () => Promise<string>,
): Promise<void> {
  const runWatching = async (capture: () => ReadonlyMap<string, string>): Promise<string> => {
    const before = capture();
    const outcome = await run();
    const changed = firstChangedKey(before, capture());
    if (changed === null) return outcome;
    throw new FaultFound({
      kind: 'effect-outside',
      rule: 'A handler changes only the tables, timers and streams: its entry can be lost, and the next leader has none of its variables.',
      message: `a handler changes \`${changed}\`, which is outside the tables, and changes it again each time the same commands run`,
    });
  };
  externalState.constants.review();
  const second = await runWatching(() => externalState.capture());
  if (first !== second) await runWatching(() => externalState.capturePrimitives());
}
