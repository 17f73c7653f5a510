import type { NodeId } from '../../../src/raft/identity.ts';
import { members } from '../../../src/raft/membership/configuration.ts';
import type { Action } from './action.ts';
import type { Run } from './run.ts';

/** A hint about what to try next, with an optional button that does it. */
export interface Suggestion {
  readonly text: string;
  readonly button: { readonly label: string; readonly action: Action } | null;
  /** Set if the hint holds only briefly, so that playback must pause until the user has followed it. */
  readonly waits?: true;
}

/** Returns the next hint of the guided tour: an election, a commit, a crash, a partition, and rewinding. */
export function suggest({ world, pastActions }: Run): Suggestion {
  const { leader, replicas, network } = world;
  const done = pastActions.flatMap(({ after }) => {
    const cause = world.steps[after]?.cause;
    return cause?.kind === 'action' && cause.refused === null ? cause.action.kind : [];
  });
  const did = (kind: Action['kind']): boolean => done.includes(kind);
  // A removed replica would not catch up, so the tour asks for nothing about it.
  const configuration = leader?.entries.findLast((entry) => entry.kind === 'configuration')?.configuration;
  const ids = configuration === undefined ? [] : members(configuration).map(({ id }) => id);
  const current = replicas.filter((one) => one === leader || ids.includes(one.id));
  const down = current.find(({ core }) => core === null)?.id;
  const isIsolated = (id: NodeId): boolean =>
    replicas.every((one) => one.id === id || network.isCut(one.id, id));
  const isolated = current.find(({ id }) => isIsolated(id))?.id;

  if (leader === null) {
    const text =
      'There is no leader. The ring around each replica is its election timer; the first to run out asks the others for votes.';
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
    const text = `Isolate ${id}, the leader, to see what it can do without a majority.`;
    return { text, button: { label: `Isolate ${id}`, action: { kind: 'cut-off', id } } };
  }
  if (isolated === id) {
    // An isolated leader steps down within an election timeout, which passes faster than the user can read.
    const cutAt = done.lastIndexOf('cut-off');
    if (done.includes('propose', cutAt))
      return {
        text: `${id} has stored the value, but cannot commit it. The others will elect a new leader.`,
        button: null,
      };
    const text = `${id} is isolated, but still leads. Propose a value to it: it stores the value, but cannot commit it.`;
    const button = { label: `Propose a value to ${id}`, action: { kind: 'propose', to: id } } as const;
    return { text, button, ...(cutAt === done.indexOf('cut-off') && { waits: true }) };
  }
  if (isolated !== undefined) {
    const text = `${isolated} is isolated, and ${id} leads the others. Reconnect ${isolated}: any entries that conflict with the leader's are overwritten.`;
    return { text, button: { label: `Reconnect ${isolated}`, action: { kind: 'reconnect', id: isolated } } };
  }
  return {
    text: 'Go back to any step and do something different to start a new history from there.',
    button: null,
  };
}
