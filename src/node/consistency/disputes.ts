import { keyOf, type MemberKey } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import { type Configuration, members } from '../../raft/membership/configuration.ts';
import { isQuorum } from '../../raft/membership/quorum.ts';

/** The side that one member takes in a dispute. */
export interface Testimony {
  readonly member: MemberKey;
  /** The run of the member's state machine that this describes. A later run replaces an earlier one. */
  readonly run: number;
  /** The member's digest, or `refused` or `applied`. Null if it copied a state whose side is unknown. */
  readonly value: string | null;
  /** False if the member's state may be a copy of another's, so that it does not count towards a majority. */
  readonly isWitness: boolean;
}

/** An index at which members were found to differ, and each member's side. */
export interface Dispute {
  readonly index: Index;
  readonly evidence: 'refusal' | 'digest';
  /** The dispute ends when all members are proven to have the same state at this index or a later one. */
  readonly clearedAt: Index;
  readonly testimonies: readonly Testimony[];
}

/** When there are too many disputes, this many of the earliest and of the latest are kept. */
const EARLIEST_KEPT = 2;
const LATEST_KEPT = 4;

/**
 * The differences that any member has found. A difference outlasts the evidence for it, which a restart erases,
 * so replicas send their disputes along with every report and merge what they receive. A restarted replica thus
 * learns its own earlier side from its peers.
 *
 * A dispute is *open* while two current members are on different sides. It closes when they are removed, or
 * change sides by replaying the entry or by copying another's state.
 */
export class Disputes {
  #all: Dispute[] = [];

  /** All disputes, earliest first. */
  get all(): readonly Dispute[] {
    return this.#all;
  }

  /** Adds a dispute, or merges it with the one that is known at its index. */
  merge(dispute: Dispute): void {
    const known = this.#all.find((one) => one.index === dispute.index && one.evidence === dispute.evidence);
    const testimonies = new Map<MemberKey, Testimony>();
    for (const one of [...(known?.testimonies ?? []), ...dispute.testimonies]) {
      const last = testimonies.get(one.member);
      if (last === undefined || (one.run - last.run || weightOf(one) - weightOf(last)) > 0)
        testimonies.set(one.member, one);
    }
    const clearedAt = Math.max(dispute.clearedAt, known?.clearedAt ?? 0);
    const merged = { ...dispute, clearedAt, testimonies: [...testimonies.values()] };
    this.#all = [...this.#all.filter((one) => one !== known), merged].sort(
      (a, b) => a.index - b.index || (a.evidence < b.evidence ? -1 : 1),
    );
  }

  /** Drops the disputes that `verifiedIndex` clears, the testimonies of former members, and any excess. */
  prune(configuration: Configuration, verifiedIndex: Index): void {
    if (this.#all.length === 0) return;
    const keys = members(configuration).map(keyOf);
    this.#all = this.#all
      .filter(({ clearedAt }) => clearedAt > verifiedIndex)
      .map((one) => ({ ...one, testimonies: one.testimonies.filter(({ member }) => keys.includes(member)) }));
    while (this.#all.length > EARLIEST_KEPT + LATEST_KEPT) {
      const closed = this.#all.findIndex((one) => !isOpen(one));
      this.#all.splice(closed === -1 ? EARLIEST_KEPT : closed, 1);
    }
  }

  get open(): Dispute[] {
    return this.#all.filter(isOpen);
  }

  /** Whether any dispute has the two members on different sides. */
  separates(one: MemberKey, another: MemberKey): boolean {
    return this.#all.some((dispute) => {
      const [a, b] = [sideOf(dispute, one), sideOf(dispute, another)];
      return a !== null && b !== null && a !== b;
    });
  }

  /**
   * Returns the members that differ from a majority. That is a quorum of voters who are all independent
   * witnesses, are on one side of a dispute, and differ from each other in no other dispute. The leader has no
   * special weight. Without such a quorum no member is returned.
   */
  minority(configuration: Configuration): Set<MemberKey> {
    const blamed = new Set<MemberKey>();
    for (const { testimonies } of this.#all) {
      const witnesses = testimonies.filter(({ isWitness, value }) => isWitness && value !== null);
      const majority = witnesses.find(({ member }) => {
        const side = witnesses.map((one) => one.member).filter((other) => !this.separates(member, other));
        const united = side.filter((one) => !side.some((other) => this.separates(one, other)));
        return united.includes(member) && isQuorum(configuration, (voter) => united.includes(keyOf(voter)));
      });
      if (majority === undefined) continue;
      for (const { member, value } of testimonies)
        if (value !== null && value !== majority.value) blamed.add(member);
    }
    return blamed;
  }
}

export function sideOf({ testimonies }: Dispute, member: MemberKey): string | null {
  return testimonies.find((one) => one.member === member)?.value ?? null;
}

function isOpen({ testimonies }: Dispute): boolean {
  return new Set(testimonies.flatMap(({ value }) => value ?? [])).size > 1;
}

/** Within one run, a testimony can only gain a value, and then the standing of a witness. */
function weightOf({ value, isWitness }: Testimony): number {
  return value === null ? 0 : isWitness ? 2 : 1;
}
