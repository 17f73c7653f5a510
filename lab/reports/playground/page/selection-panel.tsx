import { describeState } from '../../../../src/raft/describe.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Action } from '../action.ts';
import type { Replica } from '../replica.ts';
import { REPLICAS_MAX, type World } from '../world.ts';
import { statusLabels, statusOf, termOf } from './replica-status.ts';

interface SelectionPanelProps {
  readonly world: World;
  readonly selected: NodeId | null;
  readonly act: (action: Action) => void;
}

/** Shows the actions for the selected replica, or for the cluster if no replica is selected. */
export function SelectionPanel({ world, selected, act }: SelectionPanelProps) {
  const replica = world.replicas.find(({ id }) => id === selected);
  return (
    <section class="chosen-one" aria-label={replica?.id ?? 'The cluster'}>
      {replica === undefined ? (
        <ClusterActions world={world} act={act} />
      ) : (
        <ReplicaActions replica={replica} world={world} act={act} />
      )}
    </section>
  );
}

function ClusterActions({ world, act }: Omit<SelectionPanelProps, 'selected'>) {
  const { leader, replicas } = world;
  const free = Array.from({ length: REPLICAS_MAX }, (_, at) => `n${at + 1}`).find(
    (id) => !replicas.some((replica) => replica.id === id),
  );
  return (
    <>
      <h2>The cluster</h2>
      <p class="hint">Click a replica, or press its number, to crash it, cut its links and more.</p>
      <div class="row">
        <button
          type="button"
          disabled={leader === null}
          onClick={() => leader && act({ kind: 'propose', to: leader.id })}
        >
          Propose a value to the leader
        </button>
        {free !== undefined && (
          <button type="button" disabled={leader === null} onClick={() => act({ kind: 'add', id: free })}>
            Add {free}
          </button>
        )}
      </div>
    </>
  );
}

function ReplicaActions({
  replica,
  world,
  act,
}: { readonly replica: Replica } & Omit<SelectionPanelProps, 'selected'>) {
  const { id, core } = replica;
  const status = statusOf(replica);
  const others = world.replicas.filter((one) => one.id !== id);
  const isCutOff = others.every((one) => world.network.isCut(id, one.id));
  return (
    <>
      <h2>
        {id}: {statusLabels[status]}, term {termOf(replica)}
      </h2>
      <div class="row">
        <button type="button" disabled={core === null} onClick={() => act({ kind: 'propose', to: id })}>
          Propose a value
        </button>
        <button type="button" onClick={() => act({ kind: core === null ? 'restart' : 'crash', id })}>
          {core === null ? 'Restart' : 'Crash'}
        </button>
        <button type="button" onClick={() => act({ kind: isCutOff ? 'reconnect' : 'cut-off', id })}>
          {isCutOff ? 'Reconnect' : 'Isolate'}
        </button>
        {status !== 'outside' && (
          <button type="button" disabled={world.leader === null} onClick={() => act({ kind: 'remove', id })}>
            Remove from the cluster
          </button>
        )}
        {status === 'outside' && (
          <button type="button" disabled={world.leader === null} onClick={() => act({ kind: 'add', id })}>
            Add to the cluster
          </button>
        )}
        {status === 'follows' && (
          <button
            type="button"
            disabled={world.leader === null}
            onClick={() => act({ kind: 'hand-over', to: id })}
          >
            Make it the leader
          </button>
        )}
      </div>
      <fieldset class="row">
        <legend>Links</legend>
        {others.map((other) => {
          const isCut = world.network.isCut(id, other.id);
          return (
            <label key={other.id}>
              <input
                type="checkbox"
                checked={!isCut}
                onChange={() => act({ kind: isCut ? 'mend' : 'cut', between: [id, other.id] })}
              />{' '}
              to {other.id}
            </label>
          );
        })}
      </fieldset>
      {core !== null && (
        <details>
          <summary>Full Raft state</summary>
          <pre>{describeState(core.state)}</pre>
        </details>
      )}
    </>
  );
}
