import type { NodeId } from '../../src/raft/identity.ts';
import type { Action } from './action.ts';
import type { Run } from './run.ts';

/** A hint about what to try next, with an optional button that does it. */
export interface Suggestion {
  readonly text: string;
  readonly button: { readonly label: string; readonly action: Action } | null;
}

/** Returns the next hint of the guided tour: an election, a commit, a crash, a partition, and rewinding. */
export function suggest({ world, actions }: Run): Suggestion {
  const { leader, replicas, network } = world;
  const did = (kind: Action['kind']): boolean =>
    actions.some(({ after, action }) => after < world.steps.length && action.kind === kind);
  const down = replicas.find(({ core }) => core === null)?.id;
  const isIsolated = (id: NodeId): boolean =>
    replicas.every((one) => one.id === id || network.isCut(one.id, id));
  const isolated = replicas.find(({ id }) => isIsolated(id))?.id;

  if (leader === null) {
    const text =
      'There is no leader yet. The ring around each replica is its election timer; the first to run out asks the others for votes.';
    return { text, button: null };
  }
  const { id } = leader;
  if (!did('propose')) {
    const text = `${id} is the leader. Propose a value, and watch it commit once a majority has stored it.`;
    return { text, button: { label: 'Propose a value', action: { kind: 'propose', to: id } } };
  }
  if (!did('crash')) {
    const text = `Crash ${id}, the leader. The others will time out and elect a new one.`;
    return { text, button: { label: `Crash ${id}`, action: { kind: 'crash', id } } };
  }
  if (down !== undefined) {
    const text = `${id} is the leader now. Restart ${down}: it becomes a follower and catches up.`;
    return { text, button: { label: `Restart ${down}`, action: { kind: 'restart', id: down } } };
  }
  if (!did('cut-off')) {
    const text = `Isolate ${id} and propose a value to it. It stores the value, but cannot commit it.`;
    return { text, button: { label: `Isolate ${id}`, action: { kind: 'cut-off', id } } };
  }
  if (isolated !== undefined) {
    const text = `${isolated} is isolated. Propose values to it and to the others, then reconnect it: its conflicting entries are overwritten.`;
    return { text, button: { label: `Reconnect ${isolated}`, action: { kind: 'reconnect', id: isolated } } };
  }
  return {
    text: 'Go back to any step and do something different to start a new history from there.',
    button: null,
  };
}
