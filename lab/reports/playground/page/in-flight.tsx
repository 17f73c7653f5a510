import { describeMessage } from '../../../../src/raft/describe.ts';
import type { Action } from '../action.ts';
import type { World } from '../world.ts';
import { MessageIcon } from './messages.tsx';

/** Lists the messages in flight, with buttons to drop or hold each one. */
export function InFlightMessages({
  world,
  act,
}: {
  readonly world: World;
  readonly act: (action: Action) => void;
}) {
  const { inFlight } = world.network;
  return (
    <section class="on-the-way">
      <h2 id="on-the-way">Messages in flight</h2>
      {inFlight.length === 0 && <p class="hint">None.</p>}
      <ul aria-labelledby="on-the-way">
        {inFlight.map(({ id, envelope: { from, to, message }, heldAt, lost }) => (
          <li key={id}>
            <MessageIcon message={message} />
            <span>
              {from.id} to {to.id}: {describeMessage(message)}
              {lost && ' (its link is cut)'}
            </span>
            <button type="button" onClick={() => act({ kind: 'drop', message: id })}>
              Drop
            </button>
            <button
              type="button"
              onClick={() => act({ kind: heldAt === null ? 'hold' : 'release', message: id })}
            >
              {heldAt === null ? 'Hold' : 'Release'}
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}
