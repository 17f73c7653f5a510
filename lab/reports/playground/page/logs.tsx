import type { Entry } from '../../../../src/raft/log/entry.ts';
import type { Replica } from '../replica.ts';
import type { World } from '../world.ts';
import { letterOf } from './letters.ts';

/**
 * The number of entries of each replica's log that the playground shows, which is as many as fit across a
 * phone screen.
 */
const SHOWN = 9;

/** A table of the latest entries in each replica's log. */
export function Logs({ world }: { readonly world: World }) {
  const indexes = shownIndexes(world.replicas.map(({ entries }) => entries.length));
  const classOf = (index: number): string | undefined =>
    index === indexes[0] || indexes.includes(index - 1) ? undefined : 'after-gap';
  return (
    <section class="logs">
      <h2 id="logs">Logs</h2>
      <table aria-labelledby="logs">
        <thead>
          <tr>
            <th scope="col">entry</th>
            {indexes.map((index) => (
              <th key={index} scope="col" class={classOf(index)}>
                {index}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {world.replicas.map((replica) => (
            <tr key={replica.id}>
              <th scope="row">{replica.id}</th>
              {indexes.map((index) => (
                <td key={index} class={classOf(index)}>
                  <Cell entry={replica.entries[index - 1]} isCommitted={index <= committedAt(replica)} />
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      <p class="hint">
        Small numbers are terms. <span class="cell committed">a</span> known to be committed,{' '}
        <span class="cell">a</span> not yet. • is a new leader's no-op, and M is a membership entry. A dotted
        line stands for omitted entries.
      </p>
    </section>
  );
}

/** Returns the indexes to show, in order: the last of each log, then the one before it, and so on while there is room. */
function shownIndexes(lengths: readonly number[]): number[] {
  const latestFirst = Array.from({ length: SHOWN }, (_, back) =>
    lengths.map((length) => length - back),
  ).flat();
  return [...new Set(latestFirst.filter((index) => index >= 1))].slice(0, SHOWN).sort((a, b) => a - b);
}

/** Returns the replica's commit index, or 0 if it is down, since the commit index is not persisted. */
function committedAt({ core }: Replica): number {
  return core?.state.commitIndex ?? 0;
}

function Cell({ entry, isCommitted }: { readonly entry: Entry | undefined; readonly isCommitted: boolean }) {
  if (entry === undefined) return null;
  return (
    <span class={isCommitted ? 'cell committed' : 'cell'}>
      {letterOf(entry)}
      <sub>{entry.term}</sub>
      {isCommitted && <span class="unseen"> committed</span>}
    </span>
  );
}
