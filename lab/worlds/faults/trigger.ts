import type { NodeId } from '../../../src/raft/identity.ts';
import type { Fault, Selector, TriggerName } from '../../model/scenario/scenario.ts';
import type { WorldObservation } from '../checkers/checker.ts';

/**
 * A fault in a scenario can wait for a trigger event, such as `leader-elected`. Returns the trigger that an
 * observed event matches, or null if it matches none.
 */
export function triggerOf(world: WorldObservation): TriggerName | null {
  if (world.kind !== 'replica') return null;
  const { observation } = world;
  switch (observation.kind) {
    case 'opened':
      return 'storage-opened';
    case 'snapshot-stored':
      return observation.origin === 'taken' ? 'snapshot-taken' : 'snapshot-received';
    case 'restored':
      return 'snapshot-restored';
    case 'raft-event':
      break;
    default:
      return null;
  }
  const { event } = observation;
  switch (event.kind) {
    case 'role-changed':
      if (event.role === 'leader') return 'leader-elected';
      return event.role === 'candidate' ? 'election-begun' : null;
    case 'configuration-changed':
    case 'log-truncated':
    case 'log-compacted':
      return event.kind;
    default:
      return null;
  }
}

/**
 * Returns a copy of an event-triggered fault in which the placeholder selector `it` is replaced everywhere by
 * the replica where the trigger event occurred.
 */
export function bindTriggerReplica<Any extends Fault>(fault: Any, it: NodeId): Any {
  const bind = (selector: Selector): Selector => {
    if (selector.kind === 'list') return { kind: 'list', items: selector.items.map(bind) };
    return selector.kind === 'it' ? { kind: 'ids', ids: [it] } : selector;
  };
  const bound = { ...fault };
  for (const key of ['on', 'from', 'demote', 'remove', 'update', 'groups']) {
    const value = Reflect.get(fault, key) as Selector | Selector[] | null | undefined;
    if (value != null) Reflect.set(bound, key, Array.isArray(value) ? value.map(bind) : bind(value));
  }
  return bound;
}
