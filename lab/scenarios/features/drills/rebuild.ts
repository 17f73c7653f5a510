import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Entry, Index, Term } from '../../../../src/raft/log/entry.ts';
import type { Configuration } from '../../../../src/raft/membership/configuration.ts';
import type { LogPosition } from '../../../../src/storage/contract.ts';
import type { Checker, WorldObservation } from '../../../worlds/checkers/checker.ts';
import { entryDigest } from '../../../worlds/checkers/entry-digest.ts';
import { identityKey, isQuorum } from '../../../worlds/checkers/raft/quorums.ts';
import type { StateDigest } from '../../../worlds/checkers/raft/replica-equality.ts';
import { ShadowStateChecker } from '../../../worlds/checkers/shadow-state.ts';

export const drillChecker = {
  name: 'recovery-drill',
  property:
    'The offline tools report damage truthfully, and a restored or recovered cluster loses no more than docs/reference/recovery.md allows.',
} as const;

type DigestOf = (replica: NodeId) => StateDigest | null;

/** The part of a group's log that one replica's disk is certain to hold. */
export interface Holding {
  readonly identity: string;
  /** The last entry that it holds of those that any replica has applied. */
  readonly committed: LogPosition;
  /** The highest term of which it may hold an entry. */
  readonly lastTerm: Term;
}

/**
 * Records the entries and states of a cluster, so that they can be compared with its directories and with a
 * cluster that is rebuilt from them. An index and a term identify an entry and all entries before it (paper
 * 5.3), and so also the state after it.
 */
export class FormerCluster extends ShadowStateChecker implements Checker {
  readonly name = drillChecker.name;
  readonly property = drillChecker.property;
  readonly watches = ['write', 'applied'] as const;
  hasExamined = false;
  /** The last entry that any replica has applied. */
  applied: LogPosition = { index: 0, term: 0 };
  readonly #digestOf: DigestOf;
  readonly #entries = new Map<string, number>();
  readonly #states = new Map<string, string>();
  readonly #committedTerms = new Map<Index, Term>();

  constructor(digestOf: DigestOf) {
    super();
    this.#digestOf = digestOf;
  }

  observe(world: WorldObservation): null {
    if (world.kind !== 'replica') return null;
    const { observation, replica } = world;
    if (observation.kind === 'write') {
      for (const entry of observation.write.entries) this.#entries.set(keyOf(entry), commandDigest(entry));
    } else if (observation.kind === 'applied' && observation.entry.index > this.applied.index) {
      const { index, term } = observation.entry;
      this.applied = { index, term };
      this.#committedTerms.set(index, term);
      this.#states.set(keyOf(this.applied), describeState(this.#digestOf(replica)));
    }
    return null;
  }

  /** Returns what this machine's disk holds now, or null if its log is empty. */
  holdingOf(machine: NodeId): Holding | null {
    const shadow = this.shadows.of(machine);
    if (shadow === null || shadow.durableEnd === 0) return null;
    const termAt = (index: Index): Term => this.#committedTerms.get(index) ?? 0;
    let index = Math.min(shadow.durableEnd, this.applied.index);
    while (index > 0 && !shadow.holds(index, termAt(index))) index -= 1;
    return {
      identity: identityKey(shadow.identity),
      committed: { index, term: termAt(index) },
      lastTerm: Math.max(shadow.persisted.lastTerm, shadow.snapshot.term),
    };
  }

  /** Whether a replica wrote this entry. Configurations count as no-ops, because a recovery replaces them. */
  wrote(entry: Entry): boolean {
    return this.#entries.get(keyOf(entry)) === commandDigest(entry);
  }

  /** Returns the state after this entry, or undefined if no replica applied it. */
  stateAt(position: LogPosition): string | undefined {
    return this.#states.get(keyOf(position));
  }
}

/**
 * Returns the committed entries that a cluster recovered from these undamaged survivors must hold. A quorum
 * holds everything that was applied. Fewer survivors keep what each of them holds, unless the recovered log
 * ends in a later term than a survivor's: the logs may then diverge, and the disks do not show which branch
 * was committed (src/storage/offline/choose-survivor.ts).
 */
export function entriesToRecover(
  survivors: readonly Holding[],
  former: { readonly applied: LogPosition; readonly configurations: readonly Configuration[] },
  last: LogPosition,
): LogPosition[] {
  const identities = new Set(survivors.map(({ identity }) => identity));
  if (former.configurations.every((one) => isQuorum(one, identities))) return [former.applied];
  return survivors.filter(({ lastTerm }) => lastTerm >= last.term).map(({ committed }) => committed);
}

/** The log with which a restored or recovered cluster must start. */
export interface RebuiltLog {
  /** The last entry, as the tool reported it. */
  readonly last: LogPosition;
  /** Committed entries of the former cluster that must not be lost. */
  readonly required: readonly LogPosition[];
}

/**
 * Checks that a restored or recovered cluster starts with a log of the former cluster, that this log has the
 * required entries, and that applying it produces the same states as before.
 *
 * Does not check: the commands that are proposed to the new cluster.
 */
export class RebuiltCluster implements Checker {
  readonly name = drillChecker.name;
  readonly property = drillChecker.property;
  readonly watches = ['opened', 'applied', 'restored'] as const;
  readonly #former: FormerCluster;
  readonly #log: RebuiltLog;
  readonly #digestOf: DigestOf;

  constructor(former: FormerCluster, log: RebuiltLog, digestOf: DigestOf) {
    this.#former = former;
    this.#log = log;
    this.#digestOf = digestOf;
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { observation, replica } = world;
    const { last, required } = this.#log;
    if (observation.kind === 'opened') {
      const lost = required.find(({ index }) => index > last.index);
      if (lost !== undefined)
        return `the new cluster ends at entry ${last.index}, and so has lost the committed entry ${lost.index}`;
      const { lastIndex, hardState } = observation.recovered;
      if (lastIndex >= last.index && hardState.term > last.term) return null;
      return `${replica} opened a log that ends at entry ${lastIndex} in term ${hardState.term}, but the new cluster must start after entry ${last.index} of term ${last.term}`;
    }
    if (observation.kind === 'restored') return this.#compareState(replica, observation.meta);
    return observation.kind === 'applied' ? this.#checkApplied(replica, observation.entry) : null;
  }

  #checkApplied(replica: NodeId, entry: Entry): string | null {
    const { last, required } = this.#log;
    const { index, term } = entry;
    // The first entry of the new cluster is its leader's no-op, which leaves the rebuilt state unchanged.
    if (index > last.index) return index === last.index + 1 ? this.#compareState(replica, last) : null;
    const applied = `${replica} applied entry ${index} of term ${term} in the new cluster`;
    if (!this.#former.wrote(entry)) return `${applied}, but the former cluster had no such entry`;
    if (required.some((one) => one.index === index && one.term !== term))
      return `${applied}, in place of a committed entry that had survived`;
    return this.#compareState(replica, entry);
  }

  #compareState(replica: NodeId, position: LogPosition): string | null {
    const [before, now] = [this.#former.stateAt(position), describeState(this.#digestOf(replica))];
    if (before === undefined || before === now || position.index > this.#log.last.index) return null;
    return `after entry ${position.index}, ${replica} has the state ${now} in the new cluster, but the former cluster had ${before}`;
  }
}

function keyOf({ index, term }: LogPosition): string {
  return `${index}.${term}`;
}

function commandDigest(entry: Entry): number {
  return entry.kind === 'configuration' ? 0 : entryDigest(entry);
}

function describeState(state: StateDigest | null): string {
  return `${state?.digest}/${state?.content}`;
}
