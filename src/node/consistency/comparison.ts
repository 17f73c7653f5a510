import type { MemberId, NodeId } from '../../raft/identity.ts';
import { keyOf, type MemberKey } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import { type Configuration, members } from '../../raft/membership/configuration.ts';
import { type Dispute, Disputes, sideOf, type Testimony } from './disputes.ts';
import { Evidence, type EvidenceSummary, type Run } from './evidence.ts';
import { describeAgreement, describeDivergence, divergenceOf, type Finding } from './verdict.ts';

/** Everything that one replica tells another. Each report stands alone, so none needs an acknowledgement. */
export interface Report {
  readonly evidence: EvidenceSummary;
  readonly disputes: readonly Dispute[];
  readonly verifiedIndex: Index;
  /** The result of the state machine's `environment()` hook. A member of 0.13.0 omits it. */
  readonly environment?: string | undefined;
}

/** A copy of a peer's evidence, and how far it has been compared with this replica's current run. */
export interface PeerView {
  readonly evidence: Evidence;
  environment?: Report['environment'];
  comparedThrough: Index;
  /** The last index at which the fingerprints were compared, and whether they were equal there. */
  lastState: { readonly index: Index; readonly isSame: boolean };
}

/** Another current member, and its evidence if it has reported. */
export interface Peer {
  readonly member: MemberId;
  readonly view: PeerView | undefined;
}

/** Compares this replica's evidence with its peers', and draws the verdict. It performs no I/O. */
export class Comparison {
  own: Evidence;
  readonly disputes = new Disputes();
  /** The last index at which all members are known to have had equal fingerprints. */
  #verifiedIndex: Index = 0;
  #agreedIndex: Index = 0;
  readonly #views = new Map<MemberKey, PeerView>();
  /** The member from whose snapshot the current run began, or null if it began from the local storage. */
  #source: MemberKey | null = null;

  constructor(run: Run) {
    this.own = new Evidence(run);
  }

  startRun(run: Run, source: MemberId | null): void {
    this.own = new Evidence(run);
    this.#source = source === null ? null : keyOf(source);
    for (const [key, view] of this.#views) this.#views.set(key, this.#newView(view.evidence, view));
  }

  report(): Report {
    return { evidence: this.own.summary(), disputes: this.disputes.all, verifiedIndex: this.#verifiedIndex };
  }

  receive(from: MemberId, { evidence, disputes, verifiedIndex, environment }: Report): void {
    let view = this.#views.get(keyOf(from));
    if (view === undefined || evidence.run > view.evidence.run) {
      view = this.#newView(new Evidence(evidence), view);
      this.#views.set(keyOf(from), view);
    }
    if (evidence.run === view.evidence.run) {
      view.evidence.absorb(evidence);
      view.environment = environment;
    }
    for (const dispute of disputes) this.disputes.merge(dispute);
    this.#verifiedIndex = Math.max(this.#verifiedIndex, verifiedIndex);
  }

  peers(self: MemberId, configuration: Configuration): Peer[] {
    return members(configuration)
      .filter((member) => keyOf(member) !== keyOf(self))
      .map((member) => ({ member, view: this.#views.get(keyOf(member)) }));
  }

  /**
   * Whether a run counts as an independent witness. The storage does not record who made a snapshot, so any
   * restored state may be a copy of another member's, with that member's fault. The doubt ends once all members
   * were equal at or after the snapshot, because any later difference arose on its own.
   *
   * Digests at the snapshot's own index are not enough: the snapshot may have been taken long after them, from a
   * state that was changed from outside in the meantime.
   */
  isWitness({ kind, restoredAt }: Run): boolean {
    const mayPostdateDigests = kind === 'digest' && restoredAt > 0 && restoredAt === this.#verifiedIndex;
    return !mayPostdateDigests && restoredAt <= this.#verifiedIndex;
  }

  /**
   * Compares whatever has not been compared yet.
   *
   * @param requiredIndex - The index up to which every peer must have been compared for the verdict `agreed`.
   */
  evaluate(self: MemberId, configuration: Configuration, requiredIndex: Index): Finding {
    const peers = this.peers(self, configuration);
    const keys = new Set(peers.map(({ member }) => keyOf(member)));
    for (const key of this.#views.keys()) if (!keys.has(key)) this.#views.delete(key);
    for (const [key, view] of this.#views) {
      this.#compareStates(view);
      this.#compareRefusals(keyOf(self), key, view);
    }
    this.#advanceVerifiedIndex(peers);
    this.#collectTestimonies(keyOf(self));
    this.disputes.prune(configuration, this.#verifiedIndex);

    const comparedThrough = peers.length === 0 ? 0 : Math.min(...peers.map(agreesThrough));
    this.#agreedIndex = Math.max(this.#agreedIndex, comparedThrough);
    const [dispute] = this.disputes.open;
    if (dispute !== undefined) return this.#diverged(dispute, self, configuration);
    const doubt = doubtAbout(peers, requiredIndex);
    return {
      verdict: doubt === null ? 'agreed' : 'unknown',
      reason: doubt ?? describeAgreement(this.#verifiedIndex),
      agreedIndex: this.#agreedIndex,
      divergence: null,
      minority: [],
      isInMinority: false,
    };
  }

  /** A difference in snapshot bytes carries over to the new run, because a restart alone does not remove it. */
  #newView(evidence: Evidence, last: PeerView | undefined): PeerView {
    const comparesBytes = this.own.kind === 'snapshot' && evidence.kind === 'snapshot';
    const isSame = !comparesBytes || (last?.lastState.isSame ?? true);
    return { evidence, environment: last?.environment, comparedThrough: 0, lastState: { index: 0, isSame } };
  }

  #diverged(dispute: Dispute, self: MemberId, configuration: Configuration): Finding {
    // Digests show only that the states parted at some point after they were last equal.
    const lastAgreed = dispute.evidence === 'digest' ? this.#verifiedIndex : dispute.index - 1;
    this.#agreedIndex = Math.min(this.#agreedIndex, lastAgreed);
    const blamed = this.disputes.minority(configuration);
    const minority = members(configuration).flatMap((member) => (blamed.has(keyOf(member)) ? member.id : []));
    const divergence = divergenceOf(dispute, configuration);
    const reason = describeDivergence(divergence, minority);
    const isInMinority = blamed.has(keyOf(self));
    return {
      verdict: 'diverged',
      reason,
      agreedIndex: this.#agreedIndex,
      divergence,
      minority,
      isInMinority,
    };
  }

  #compareStates(view: PeerView): void {
    for (const index of this.own.fingerprints.keys()) {
      const isSame = index > view.lastState.index ? this.own.hasSameState(view.evidence, index) : null;
      if (isSame === null) continue;
      view.lastState = { index, isSame };
      // Equal states make every earlier refusal irrelevant. Different snapshot bytes prove nothing.
      if (isSame) view.comparedThrough = Math.max(view.comparedThrough, index);
      else if (this.own.kind === 'digest') this.#raise(index, 'digest');
    }
  }

  #compareRefusals(self: MemberKey, peer: MemberKey, view: PeerView): void {
    const from = Math.max(view.comparedThrough, this.own.from, view.evidence.from);
    const to = Math.min(this.own.to, view.evidence.to);
    if (to <= from) return;
    view.comparedThrough = to;
    const index = this.own.firstDifference(view.evidence, from, to);
    // Replicas that have parted go on to refuse different commands. Only the first of these is of interest.
    const isKnown = this.disputes.open.some(
      (one) => one.evidence === 'refusal' && new Set([sideOf(one, self), sideOf(one, peer), null]).size === 3,
    );
    if (index !== null && !isKnown) this.#raise(index, 'refusal');
  }

  /** A replay with other code can cause a difference below the verified index, which only a new proof clears. */
  #raise(index: Index, evidence: Dispute['evidence']): void {
    const clearedAt = Math.max(index, this.#verifiedIndex + 1);
    this.disputes.merge({ index, evidence, clearedAt, testimonies: [] });
  }

  #advanceVerifiedIndex(peers: readonly Peer[]): void {
    if (peers.length === 0) return;
    for (const index of this.own.fingerprints.keys()) {
      const isSame = ({ view }: Peer): boolean =>
        view !== undefined && this.own.hasSameState(view.evidence, index) === true;
      if (index > this.#verifiedIndex && peers.every(isSame)) this.#verifiedIndex = index;
    }
  }

  #collectTestimonies(self: MemberKey): void {
    for (const dispute of this.disputes.all) {
      const testimonies = [
        ...[...this.#views].flatMap(([key, { evidence }]) => this.#testimonyOf(key, evidence, dispute)),
        ...this.#testimonyOf(self, this.own, dispute),
      ];
      this.disputes.merge({ ...dispute, testimonies });
    }
    if (this.#source === null) return;
    // A copy of another member's state inherits that member's side in everything that the snapshot covers. What
    // the replaced state made of later entries no longer counts.
    for (const dispute of this.disputes.all) {
      const value = dispute.index <= this.own.restoredAt ? sideOf(dispute, this.#source) : null;
      this.disputes.merge({
        ...dispute,
        testimonies: [{ member: self, run: this.own.run, value, isWitness: false }],
      });
    }
  }

  #testimonyOf(member: MemberKey, evidence: Evidence, dispute: Dispute): Testimony[] {
    const value = valueAt(evidence, dispute);
    return value === null ? [] : [{ member, run: evidence.run, value, isWitness: this.isWitness(evidence) }];
  }
}

function valueAt(evidence: Evidence, dispute: Dispute): string | null {
  if (dispute.evidence === 'digest')
    return evidence.kind === 'digest' ? (evidence.fingerprints.get(dispute.index) ?? null) : null;
  const wasRefused = evidence.wasRefused(dispute.index);
  if (wasRefused === null) return null;
  return wasRefused ? 'refused' : 'applied';
}

/** A peer whose last fingerprint differed does not advance the agreed index. */
function agreesThrough({ view }: Peer): Index {
  return view?.lastState.isSame === true ? view.comparedThrough : 0;
}

/** Returns the peers whose latest comparable snapshot has other bytes than this replica's. */
export function withOtherBytes(peers: readonly Peer[]): Peer[] {
  return peers.filter(({ view }) => view?.evidence.kind === 'snapshot' && !view.lastState.isSame);
}

export function idsOf(peers: readonly Peer[]): NodeId[] {
  return peers.map(({ member }) => member.id);
}

/** Explains why the verdict cannot be `agreed`, or returns null if it can. */
function doubtAbout(peers: readonly Peer[], requiredIndex: Index): string | null {
  if (peers.length === 0) return 'there is no other member to compare with';
  const behind = peers.filter(({ view }) => (view?.comparedThrough ?? 0) < Math.max(1, requiredIndex));
  if (behind.length > 0)
    return `no recent comparison with ${idsOf(behind).join(', ')}, which may be down or behind`;
  const suspects = withOtherBytes(peers);
  if (suspects.length === 0) return null;
  return `the snapshot bytes differ from those of ${idsOf(suspects).join(', ')}; only a digest() hook can show whether the states differ`;
}
