import type { NodeId } from '../../../src/raft/identity.ts';
import type { BegunStep, Fault } from '../../model/scenario/scenario.ts';

/** A fault that has been injected. */
export interface ActiveFault {
  /**
   * A short description of the fault for the run's report, for example `partition: n2 cut off from n1, n3`.
   */
  readonly what: string;
  /** The links that a partition or a network fault affects. */
  readonly links?: BegunStep['links'];
  /** Ends the fault, or cancels the failures that it has yet to cause. Does nothing for an instantaneous fault. */
  heal(): void;
  /** Resolves when a fault that takes its own time has ended, as a rolling restart does. */
  readonly ends?: Promise<void>;
  /** Returns why the fault has changed nothing so far, or null if it has taken effect. */
  whyNoEffect(): string | null;
  /** The settings of the fault that can have no effect, although its others can. `what` omits them. */
  readonly ineffectivePart?: { readonly what: string; readonly why: string };
}

/** A fault that a feature has injected. The caller adds the description. */
export type FaultHandle = Omit<ActiveFault, 'what'>;

/** Returns the handle of a fault that takes effect at once. */
export function effective(heal: () => void = () => {}): FaultHandle {
  return { heal, whyNoEffect: () => null };
}

/** Returns the handle of a fault that could not be carried out. */
export function skipped(why: string): FaultHandle {
  return { heal: () => {}, whyNoEffect: () => why };
}

/** Returns a `whyNoEffect` that gives `why` until one of the watched effects has occurred. */
export function unlessAny(watches: readonly (() => boolean)[], why: string): ActiveFault['whyNoEffect'] {
  return () => (watches.some((hasOccurred) => hasOccurred()) ? null : why);
}

/**
 * Combines several functions that each end (heal) an injected fault into one function that calls them all.
 */
export function healAll(heals: readonly (() => void)[]): () => void {
  return () => {
    for (const heal of heals) heal();
  };
}

/**
 * Any fault that is injected directly into replicas. This excludes membership changes, which a simulated
 * operator requests through the cluster's API instead.
 */
export type InjectableFault = Exclude<Fault, { readonly kind: 'membership' }>;

/** The replicas that a fault applies to, resolved at the moment it is injected. */
export interface Targets {
  readonly on: readonly NodeId[];
  /**
   * For a partition or network fault, the replicas at the other end of the affected links. Null if the
   * scenario does not name them.
   */
  readonly from: readonly NodeId[] | null;
  /** For a partition that lists its sides, the replicas of `on` on each side. */
  readonly groups?: readonly (readonly NodeId[])[];
}
