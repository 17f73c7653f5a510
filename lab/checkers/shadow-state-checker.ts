import { ShadowStates } from './shadow-state.ts';

/**
 * The base class of checkers that compare a replica's actions with its shadow state: the lab's own record of
 * the writes issued to the replica's storage.
 */
export abstract class ShadowStateChecker {
  /**
   * The shadow states of all replicas, as they were before the observation being checked. The `CheckerSet`
   * updates them and shares one instance among all of its checkers.
   */
  shadows = new ShadowStates();
}
