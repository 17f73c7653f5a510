import type { MemberId } from '../../raft/identity.ts';
import { isMember } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { Envelope } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import { initialVersions } from '../../storage/library-format.ts';
import type { BootActions } from '../boot.ts';
import type { Negotiation, PeerReport } from '../negotiation/negotiation.ts';
import type { AppliedVersions } from './applied-versions.ts';
import { supportIn, whyUnsupported } from './support.ts';
import type { VersionAgreement } from './version-agreement.ts';

/** Why a server cannot be added now. */
export type AdmissionObstacle =
  /** The leader has not applied the first entry of its term, so it does not know the active versions. */
  { readonly kind: 'own-term' } | { readonly kind: 'unreported' | 'unsupported'; readonly why: string };

export interface VersionAdmissionParts {
  readonly versions: AppliedVersions;
  readonly membership: { reconsider(): void };
}

/**
 * Keeps a server that lacks the active versions from being added, by an operator or as the automatic replacement
 * of a wiped member. See `VersionAgreement` for the races.
 *
 * Before the first activation, servers are added without a report, because earlier releases send none. A server
 * that lacks version 1 then stops at its first command, so it does not catch up and the change is aborted.
 */
export class VersionAdmission {
  readonly #state: RaftState;
  readonly #negotiation: Negotiation;
  readonly #agreement: VersionAgreement;
  readonly #parts: VersionAdmissionParts;
  readonly #actions: BootActions;
  /** The round of queries that began when each membership change was first checked. */
  readonly #rounds = new WeakMap<object, number>();
  /** The latest of those rounds in which a change has waited for a report. */
  #awaitedRound = 0;
  #knewVersions = false;

  constructor(
    state: RaftState,
    negotiation: Negotiation,
    agreement: VersionAgreement,
    parts: VersionAdmissionParts,
    actions: BootActions,
  ) {
    this.#state = state;
    this.#negotiation = negotiation;
    this.#agreement = agreement;
    this.#parts = parts;
    this.#actions = actions;
    negotiation.onReport(() => parts.membership.reconsider());
  }

  /**
   * Returns null if versions are no obstacle to adding the server. Only a report that was made after the change
   * was requested counts, because the server may just have been restarted with other code.
   *
   * @param change - Identifies the requested change across calls.
   */
  obstacleTo(server: MemberId, change: object): AdmissionObstacle | null {
    const round = this.#rounds.get(change) ?? this.#negotiation.beginRound();
    this.#rounds.set(change, round);
    const obstacle = this.#judge(server, (report) => report.round >= round);
    if (obstacle?.kind === 'unreported' && round > this.#awaitedRound) {
      this.#awaitedRound = round;
      this.#negotiation.ask(server);
    }
    return obstacle;
  }

  /**
   * Asks a server that wants to join for its report, if one is needed, and takes over its join request if it must
   * not be admitted yet. The server repeats the request, and so lost queries are repeated too.
   *
   * @returns true if the envelope was consumed.
   */
  receive(envelope: Envelope): boolean {
    const { from, message } = envelope;
    if (message.kind !== 'JoinRequest') return false;
    const isCurrent = (report: PeerReport): boolean =>
      report.from.boot === from.boot && report.round >= this.#awaitedRound;
    const obstacle = this.#judge(from, isCurrent);
    if (obstacle === null) return false;
    const heldAs = obstacle.kind === 'unsupported' ? 'waiting-for-operator' : 'waiting-for-change';
    this.#actions.input((now, core) => core.receive(now, envelope, heldAs));
    if (obstacle.kind === 'unreported') this.#negotiation.ask(from);
    return true;
  }

  /** Called after each batch of the Raft core's effects. */
  afterDrain(): void {
    const knowsVersions = this.#agreement.required !== null;
    if (knowsVersions && !this.#knewVersions) this.#parts.membership.reconsider();
    this.#knewVersions = knowsVersions;
  }

  #judge(server: MemberId, isCurrent: (report: PeerReport) => boolean): AdmissionObstacle | null {
    const state = this.#state;
    const hasVersions = this.#parts.versions.support.stateMachine.max > 1;
    if (!hasVersions || state.role !== 'leader' || isMember(currentConfiguration(state), server)) return null;
    const { required } = this.#agreement;
    if (required === null) return { kind: 'own-term' };
    if (required.format === initialVersions.format) return null;
    const report = this.#negotiation.reportOf(server);
    if (report === null || !isCurrent(report)) {
      const why = `${server.id} did not report support for version ${required.stateMachine} of the state machine`;
      return { kind: 'unreported', why };
    }
    const why = whyUnsupported(supportIn(report.features), required);
    return why === null ? null : { kind: 'unsupported', why: `${server.id} ${why}` };
  }
}
