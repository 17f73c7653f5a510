import type { Clock } from '../../platform/clock.ts';
import type { MemberId } from '../../raft/identity.ts';
import { isMember } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { Envelope } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import { TIME_FORMAT, type Versions } from '../../storage/library-format.ts';
import type { BootActions } from '../base/boot.ts';
import { type BootService, Change } from '../base/service.ts';
import type { Negotiation, PeerReport } from '../negotiation/negotiation.ts';
import { OldEntries, type OldEntriesParts } from './old-entries.ts';
import { supportInFormat } from './reported-support.ts';
import { whyUnsupported } from './support.ts';
import type { VersionAgreement } from './version-agreement.ts';

/** Why a server cannot be added now. */
export type AdmissionObstacle =
  /** The leader has not applied the first entry of its term, so it does not know the active versions. */
  | { readonly kind: 'own-term' }
  | { readonly kind: 'unreported' | 'compacting' | 'unsupported'; readonly why: string };

/** The queries for one membership change. */
interface Inquiry {
  /** The round of queries that began when the change was first checked. */
  readonly round: number;
  isAsked: boolean;
}

/**
 * Keeps a server that lacks the active versions from being added, by an operator or as the automatic replacement
 * of a wiped member. See `VersionAgreement` for the races.
 *
 * A leader whose state machine has only version 1, and no timers or events, does not ask at all.
 */
export class VersionAdmission implements BootService {
  readonly watches = Change.cluster;
  readonly receives = ['JoinRequest'] as const;
  readonly #state: RaftState;
  readonly #negotiation: Negotiation;
  readonly #agreement: VersionAgreement;
  readonly #parts: OldEntriesParts;
  readonly #actions: BootActions;
  readonly #oldEntries: OldEntries;
  readonly #inquiries = new WeakMap<object, Inquiry>();
  /** The latest round in which a change has waited for a report. */
  #awaitedRound = 0;
  #knewVersions = false;
  /** The servers to ask after the next drain, which gives the transport the addresses from their join requests. */
  readonly #toAsk: MemberId[] = [];

  /** @param clock - The clock of the boot. */
  constructor(
    state: RaftState,
    clock: Clock,
    negotiation: Negotiation,
    agreement: VersionAgreement,
    parts: OldEntriesParts,
    actions: BootActions,
  ) {
    this.#state = state;
    this.#negotiation = negotiation;
    this.#agreement = agreement;
    this.#parts = parts;
    this.#actions = actions;
    this.#oldEntries = new OldEntries(state, clock, parts, actions.input);
    negotiation.onReport(() => parts.membership.reconsider());
  }

  /**
   * Returns null if versions are no obstacle to adding the server. Only a report that was made after the change
   * was requested counts, because the server may just have been restarted with other code.
   *
   * @param change - Identifies the requested change across calls.
   */
  obstacleTo(server: MemberId, change: object): AdmissionObstacle | null {
    const inquiry = this.#inquiries.get(change) ?? {
      round: this.#negotiation.beginRound(),
      isAsked: false,
    };
    this.#inquiries.set(change, inquiry);
    const obstacle = this.#judge(server, (report) => report.round >= inquiry.round);
    if (obstacle?.kind === 'unreported' && !inquiry.isAsked) {
      inquiry.isAsked = true;
      this.#awaitedRound = Math.max(this.#awaitedRound, inquiry.round);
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
    const { from } = envelope;
    const isCurrent = (report: PeerReport): boolean =>
      report.from.boot === from.boot && report.round >= this.#awaitedRound;
    const obstacle = this.#judge(from, isCurrent);
    if (obstacle === null) return false;
    const heldAs = obstacle.kind === 'unsupported' ? 'waiting-for-operator' : 'waiting-for-change';
    this.#actions.input((now, core) => core.receive(now, envelope, heldAs));
    if (obstacle.kind === 'unreported') this.#toAsk.push(from);
    this.#actions.schedule(this);
    return true;
  }

  afterDrain(): boolean {
    for (const server of this.#toAsk.splice(0)) this.#negotiation.ask(server);
    const knowsVersions = this.#agreement.required !== null;
    if (knowsVersions && !this.#knewVersions) this.#parts.membership.reconsider();
    this.#knewVersions = knowsVersions;
    return false;
  }

  #judge(server: MemberId, isCurrent: (report: PeerReport) => boolean): AdmissionObstacle | null {
    const state = this.#state;
    const { stateMachine, format, stamps } = this.#parts.versions.support;
    const hasVersions = stateMachine.max > 1 || format.max >= TIME_FORMAT || stamps === true;
    if (!hasVersions || state.role !== 'leader' || isMember(currentConfiguration(state), server)) return null;
    const { required } = this.#agreement;
    if (required === null) return { kind: 'own-term' };
    const report = this.#negotiation.reportOf(server);
    if (report === null || !isCurrent(report)) {
      const why = `${server.id} did not report support for ${describe(required)}`;
      return { kind: 'unreported', why };
    }
    // A leader whose lowest version is not active yet has applied no command, and activates that version once every
    // member has reported. If it refused the replacement of a wiped member meanwhile, each would wait for the other.
    const next = { ...required, stateMachine: Math.max(required.stateMachine, stateMachine.min) };
    const support = supportInFormat(report.features, required.commandFormat);
    const countsMigrations = this.#parts.versions.migrations !== undefined;
    const why =
      this.#parts.versions.manifests?.whyCannotJoin(report.features, required.stateMachine) ??
      (whyUnsupported(support, next) && whyUnsupported(support, required, countsMigrations));
    return why === null
      ? this.#obstacleInLog(server, support?.stateMachine.min)
      : { kind: 'unsupported', why: `${server.id} ${why}` };
  }

  #obstacleInLog({ id }: MemberId, min = 1): AdmissionObstacle | null {
    const progress = this.#oldEntries.dropBelow(min);
    if (progress === 'done') return null;
    const why = `${id} cannot apply the log's commands from before ${min > 1 ? `version ${min}` : "`replicate: 'writes'`"}`;
    return progress === 'pending'
      ? { kind: 'compacting', why: `${why}, and the snapshot that replaces them is not ready` }
      : { kind: 'unsupported', why: `${why}; lower its versions.min, or give the state machine snapshots` };
  }
}

function describe(required: Versions): string {
  return `version ${required.stateMachine} of the state machine${required.format >= TIME_FORMAT ? ' with timers and events' : ''}${required.stamped ? ' and for stamps' : ''}`;
}
