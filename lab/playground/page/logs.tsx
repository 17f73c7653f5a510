import type { Entry } from '../../../src/raft/log/entry.ts';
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
  const longest = Math.max(...world.replicas.map(({ entries }) => entries.length));
  const first = Math.max(1, longest - SHOWN + 1);
  const indexes = Array.from({ length: Math.min(SHOWN, longest) }, (_, at) => first + at);
  return (
    <section class="logs">
      <h2 id="logs">Logs</h2>
      <table aria-labelledby="logs">
        <thead>
          <tr>
            <th scope="col">entry</th>
            {indexes.map((index) => (
              <th key={index} scope="col">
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
                <Cell
                  key={index}
                  entry={replica.entries[index - 1]}
                  isCommitted={index <= committedAt(replica)}
                />
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      <p class="hint">
        Small numbers are terms. <span class="cell committed">a</span> known to be committed,{' '}
        <span class="cell">a</span> not yet. • is a new leader's no-op, and M is a membership entry.
      </p>
    </section>
  );
}

/** Returns the replica's commit index, or 0 if it is down, since the commit index is not persisted. */
function committedAt({ core }: Replica): number {
  return core?.state.commitIndex ?? 0;
}

function Cell({ entry, isCommitted }: { readonly entry: Entry | undefined; readonly isCommitted: boolean }) {
  if (entry === undefined) return <td />;
  return (
    <td>
      <span class={isCommitted ? 'cell committed' : 'cell'}>
        {letterOf(entry)}
        <sub>{entry.term}</sub>
        {isCommitted && <span class="unseen"> committed</span>}
      </span>
    </td>
  );
}
