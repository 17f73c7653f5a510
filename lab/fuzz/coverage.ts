import type { NodeId } from '../../src/raft/identity.ts';
import type { RaftState } from '../../src/raft/state.ts';
import { endsProcess, type WorldObservation } from '../checkers/checker.ts';

/**
 * Collects the coverage signatures of a run. A signature summarizes the cluster's state: each running
 * replica's role, a few status flags and the rank of its term, sorted so that replica names do not matter. A
 * run that produces a new signature has reached new behaviour. Signatures are deliberately coarse, since with
 * more detail every run would be new and coverage would give no guidance.
 */
export class CoverageSignatures {
  readonly #seen = new Set<string>();
  readonly #replicas = new Map<NodeId, { readonly flags: string; readonly term: number }>();

  get seen(): readonly string[] {
    return [...this.#seen];
  }

  observe(world: WorldObservation): void {
    if (endsProcess(world)) this.#replicas.delete(world.replica);
    if (world.kind !== 'replica' || world.observation.kind !== 'step') return;
    const { state } = world.observation;
    const flags = flagsOf(state);
    const { term } = state.hardState;
    const before = this.#replicas.get(world.replica);
    if (before?.flags === flags && before.term === term) return;
    this.#replicas.set(world.replica, { flags, term });
    this.#seen.add(this.#signature());
  }

  #signature(): string {
    const all = [...this.#replicas.values()];
    const terms = [...new Set(all.map(({ term }) => term))].sort((a, b) => b - a);
    return all
      .map(({ flags, term }) => `${flags}${terms.indexOf(term)}`)
      .sort()
      .join(' ');
  }
}

function flagsOf(state: RaftState): string {
  const { role, receiving, restoring, hardState, stall } = state;
  return [
    role[0],
    receiving === null ? '' : 'r',
    restoring === null ? '' : 's',
    hardState.missing === undefined ? '' : 'm',
    stall.storageStalled ? 'h' : '',
  ].join('');
}
