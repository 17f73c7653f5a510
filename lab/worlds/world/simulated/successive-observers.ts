import type { Observer } from '../../../../src/node/base/observation.ts';

/**
 * Returns a function that creates the observer for each node that a process opens for one group. An `apply`
 * call that outlasts its node is no longer reported once the next node has opened, because the checkers would
 * attribute it to that node's state machine.
 */
export function successiveObservers(observe: Observer): () => Observer {
  let latest: Observer | null = null;
  return () => {
    const observer: Observer = (observation) => {
      if (observation.kind === 'opened') latest = observer;
      if (observation.kind !== 'applied' || latest === observer) observe(observation);
    };
    return observer;
  };
}
