import type { Entry } from '../../../src/raft/log/entry.ts';
import { members } from '../../../src/raft/membership/configuration.ts';
import type { Step } from './step.ts';
import type { World } from './world.ts';

/**
 * Returns the membership changes and leadership transfers that a leader accepted, but that came to nothing in this world. An
 * isolated leader accepts both, and loses them with its leadership.
 */
export function failedRequests(world: World): Step[] {
  const accepted = (...kinds: string[]): Step[] =>
    world.steps.filter(
      ({ cause }) => cause.kind === 'action' && cause.refused === null && kinds.includes(cause.action.kind),
    );
  return [
    ...failedChanges(accepted('add', 'remove'), latestLog(world)),
    ...failedTransfers(accepted('hand-over'), world.steps),
  ];
}

/** Returns the most up-to-date log, which holds every committed entry (paper 5.4.1). */
function latestLog({ replicas }: World): readonly Entry[] {
  const termOf = (log: readonly Entry[]): number => log.at(-1)?.term ?? 0;
  return (
    replicas
      .map(({ entries }) => entries)
      .toSorted((a, b) => termOf(b) - termOf(a) || b.length - a.length)[0] ?? []
  );
}

/** A change has failed if its first entry is not in the log, or if its last configuration has undone it. */
function failedChanges(requests: readonly Step[], log: readonly Entry[]): Step[] {
  let configurations = log.filter((entry) => entry.kind === 'configuration');
  // The latest request takes its entries from the end of the log, and leaves the rest to the earlier ones.
  return requests.toReversed().filter(({ before, cause }) => {
    const first = configurations.findIndex(
      ({ term, index }) => term === before?.term && index > before.lastIndex,
    );
    const last = configurations.at(-1);
    if (first < 0 || last === undefined || cause.kind !== 'action' || !('id' in cause.action)) return true;
    configurations = configurations.slice(0, first);
    const { id, kind } = cause.action;
    return members({ ...last.configuration, outgoing: [] }).some((one) => one.id === id) !== (kind === 'add');
  });
}

/** A transfer has failed unless its target leads the next term, and the leader accepted no later transfer. */
function failedTransfers(requests: readonly Step[], steps: readonly Step[]): Step[] {
  const leaders = new Map(
    steps.flatMap(({ before, replica }) =>
      before?.role === 'leader' ? [[before.term, replica] as const] : [],
    ),
  );
  return requests.filter(({ before, cause }, at) => {
    const to = cause.kind === 'action' && 'to' in cause.action ? cause.action.to : null;
    return leaders.get((before?.term ?? 0) + 1) !== to || requests[at + 1]?.before?.term === before?.term;
  });
}
