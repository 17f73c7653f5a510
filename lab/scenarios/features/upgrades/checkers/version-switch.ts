import type { VersionRange } from '../../../../../src/common/status/node-status.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { Entry, Index, Term } from '../../../../../src/raft/log/entry.ts';
import { members } from '../../../../../src/raft/membership/configuration.ts';
import { currentConfiguration } from '../../../../../src/raft/membership/membership.ts';
import type { RaftState } from '../../../../../src/raft/state.ts';
import { parseActivation } from '../../../../../src/storage/library-format.ts';
import { type Checker, endsProcess, type WorldObservation } from '../../../../worlds/checkers/checker.ts';
import { identityKey } from '../../../../worlds/checkers/raft/quorums.ts';

/** The versions that a state machine supports, and the version of its state. */
export interface Versioned {
  readonly versions: VersionRange;
  readonly version: number;
}

/** One life of a replica's state machine. `endedAtMs` is infinite while it lasts. */
interface Life {
  readonly max: number;
  endedAtMs: number;
}

/**
 * Checks the switch between versions of the state machine:
 *
 * - After every entry and every restore, the state has the version that the log has activated up to there, and
 *   the replica's code supports it. The state machine itself reports a wrong `meta.version` or `migrate` call.
 * - A leader appends an activation, or adds a server after one, only if each server concerned has run suitable
 *   code during that leader's term.
 * - A dry run and a refused call append no activation.
 *
 * Does not check: that they still run it. A replica can be rolled back just after it has reported its versions.
 */
export class VersionSwitch implements Checker {
  readonly name = 'version-switch';
  readonly property =
    'All replicas switch versions at the same entry, and only once every member supports it (docs/reference/state-machines.md#versions).';
  readonly watches = ['opened', 'write', 'applied', 'restored', 'step'] as const;
  /** The highest version in any activation entry, committed or not. */
  highestWritten = 1;
  readonly #stateMachineOf: (replica: NodeId) => Versioned | null;
  /** The applied activations that raised the version, in log order. */
  readonly #switches: { readonly index: Index; readonly version: number }[] = [];
  readonly #lives = new Map<NodeId, Life[]>();
  readonly #states = new Map<NodeId, RaftState>();
  readonly #termsBeganAtMs = new Map<Term, number>();
  readonly #checkedEntries = new Set<string>();
  /** Every server that a leader has listed. */
  readonly #listed = new Set<string>();
  /** The versions of the calls that may have appended an activation. */
  readonly #requested: number[] = [];
  readonly #unaskedMax: number;

  /** @param unaskedMax - The highest version that a leader may activate without a call. */
  constructor(stateMachineOf: (replica: NodeId) => Versioned | null, unaskedMax: number) {
    this.#stateMachineOf = stateMachineOf;
    this.#unaskedMax = unaskedMax;
  }

  onRequested(version: number): void {
    this.#requested.push(version);
  }

  onRefused(version: number): void {
    this.#requested.splice(this.#requested.indexOf(version), 1);
  }

  /** The highest version that any replica has applied. */
  get active(): number {
    return this.#switches.at(-1)?.version ?? 1;
  }

  /** Returns the servers whose support the replica may ask for: its members, and those that it is adding or removing. */
  polledBy(replica: NodeId): NodeId[] {
    const state = this.#states.get(replica);
    if (state === undefined) return [];
    const changed =
      state.change === null ? [] : [...members(state.change.before), ...state.change.plan.target.learners];
    return [...members(currentConfiguration(state)), ...changed].map(({ id }) => id);
  }

  get hasExamined(): boolean {
    return this.highestWritten > 1;
  }

  observe(world: WorldObservation): string | null {
    const { replica, atMs } = world;
    if (endsProcess(world)) this.#endLife(replica, atMs);
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    switch (observation.kind) {
      case 'opened': {
        this.#endLife(replica, atMs);
        const life = { max: this.#stateMachineOf(replica)?.versions.max ?? 1, endedAtMs: Infinity };
        this.#lives.set(replica, [...(this.#lives.get(replica) ?? []), life]);
        return null;
      }
      case 'write':
        return observation.write.entries.reduce<string | null>(
          (found, entry) => found ?? this.#checkActivation(replica, entry),
          null,
        );
      case 'applied': {
        const { index } = observation.entry;
        const version = activatedBy(observation.entry) ?? 0;
        if (version > this.active) this.#switches.push({ index, version });
        return this.#checkState(replica, index);
      }
      case 'restored':
        return this.#checkState(replica, observation.meta.index);
      case 'step':
        return this.#checkRequested() ?? this.#checkStep(replica, observation.state, atMs);
      default:
        return null;
    }
  }

  #endLife(replica: NodeId, atMs: number): void {
    const life = this.#lives.get(replica)?.at(-1);
    if (life !== undefined) life.endedAtMs = Math.min(life.endedAtMs, atMs);
  }

  #checkState(replica: NodeId, index: Index): string | null {
    const machine = this.#stateMachineOf(replica);
    if (machine === null) return null;
    const { min, max } = machine.versions;
    const active = this.#switches.findLast((one) => one.index <= index)?.version ?? 1;
    if (active > max)
      return `${replica} reached entry ${index} under version ${active}, although its code ends at version ${max}`;
    if (machine.version === Math.max(active, min)) return null;
    return `version ${active} is active at entry ${index}, but the state of ${replica} has version ${machine.version} there`;
  }

  #checkActivation(replica: NodeId, entry: Entry): string | null {
    const version = activatedBy(entry);
    const state = this.#states.get(replica);
    if (version === null) return null;
    this.highestWritten = Math.max(this.highestWritten, version);
    const key = `${entry.index}.${entry.term}`;
    if (state?.role !== 'leader' || state.hardState.term !== entry.term || this.#checkedEntries.has(key))
      return null;
    this.#checkedEntries.add(key);
    const lacking = members(currentConfiguration(state)).find(
      ({ id }) => !this.#ran(id, version, entry.term),
    );
    if (lacking === undefined) return null;
    return `${replica} appended the activation of version ${version} as entry ${entry.index}, although ${lacking.id} has not run code that supports it in term ${entry.term}`;
  }

  #checkRequested(): string | null {
    const version = this.highestWritten;
    if (version <= this.#unaskedMax || this.#requested.includes(version)) return null;
    return `the activation of version ${version} was appended, although every call for it was a dry run or was refused`;
  }

  #checkStep(replica: NodeId, state: RaftState, atMs: number): string | null {
    this.#states.set(replica, state);
    const { term } = state.hardState;
    if (!this.#termsBeganAtMs.has(term)) this.#termsBeganAtMs.set(term, atMs);
    if (state.role !== 'leader') return null;
    const configuration = currentConfiguration(state);
    // A configuration's id is the index and term of its entry.
    const [index = 0, appendedIn] = configuration.id.split('.').map(Number);
    for (const member of members(configuration)) {
      if (this.#listed.has(identityKey(member))) continue;
      this.#listed.add(identityKey(member));
      const version = this.#switches.findLast((one) => one.index < index)?.version ?? 1;
      if (appendedIn === term && version > 1 && !this.#ran(member.id, version, term))
        return `${replica} added ${member.id}, which has not run code that supports the active version ${version} in term ${term}`;
    }
    return null;
  }

  #ran(replica: NodeId, version: number, term: Term): boolean {
    const sinceMs = this.#termsBeganAtMs.get(term) ?? 0;
    return (this.#lives.get(replica) ?? []).some(
      ({ max, endedAtMs }) => max >= version && endedAtMs >= sinceMs,
    );
  }
}

function activatedBy(entry: Entry): number | null {
  return entry.kind === 'session' ? (parseActivation(entry.payload)?.stateMachine ?? null) : null;
}
