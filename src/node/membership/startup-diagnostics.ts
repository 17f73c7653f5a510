import type { BootstrapWaiting } from '../../common/status/bootstrap.ts';
import type { Clock } from '../../platform/clock.ts';
import { isRaftMessage } from '../../raft/admission.ts';
import type { GroupId, NodeId } from '../../raft/identity.ts';
import { logIsEmpty } from '../../raft/membership/bootstrap.ts';
import type { BootstrapMember, Envelope } from '../../raft/message.ts';
import type { Transport } from '../../transport/contract.ts';
import type { Boot, BootActions } from '../base/boot.ts';
import type { Bootstrapping } from './bootstrapping.ts';
import { obstaclesOf, obstaclesToBootstrap, whyNotAdmitted } from './describe-waiting.ts';
import type { Joining } from './joining.ts';
import { isStartupRequest, type Notice, type NoticeSender } from './notices.ts';
import type { OwnAddress } from './own-address.ts';
import { PeerReports } from './peer-reports.ts';

export interface DiagnosticsSettings {
  readonly group: GroupId;
  readonly bootstrap: readonly BootstrapMember[] | null;
  /**
   * Seed addresses of an existing cluster. If null, this replica bootstraps a cluster or waits to be
   * contacted by one.
   */
  readonly join: readonly BootstrapMember[] | null;
  readonly ownAddress: OwnAddress;
  readonly transport: Pick<Transport, 'whyUnreachable'>;
  readonly clock: Clock;
}

interface DiagnosticsParts {
  readonly bootstrapping: Bootstrapping;
  readonly joining: Joining;
  readonly notices: NoticeSender;
  readonly emit: BootActions['emit'];
}

/** Reports why a replica is not in a cluster: to its operator, and to the peers that ask it for help. */
export class StartupDiagnostics {
  readonly peers: PeerReports;
  readonly #boot: Boot;
  readonly #settings: DiagnosticsSettings;
  readonly #parts: DiagnosticsParts;
  #lastWaitingJson = '';
  #invitedAt: number | null = null;
  #isLossReported = false;

  constructor(boot: Boot, settings: DiagnosticsSettings, parts: DiagnosticsParts) {
    this.#boot = boot;
    this.#settings = settings;
    this.#parts = parts;
    this.peers = new PeerReports(settings.group, settings.clock, settings.transport);
  }

  /**
   * The reasons why bootstrap is blocked, or null if this replica is not waiting for bootstrap or knows of no
   * reason.
   */
  get waiting(): BootstrapWaiting | null {
    const { waiting } = this.#parts.bootstrapping;
    if (waiting === null) return null;
    const awaited = [...waiting.unanswered, ...waiting.notEmpty];
    const obstacles = obstaclesToBootstrap(this.peers, awaited, this.#boot.self.id);
    return obstacles.length === 0 ? waiting : { ...waiting, obstacles };
  }

  whyNotAdmitted(): string {
    const { state } = this.#boot.core;
    const { bootstrap, ownAddress, clock } = this.#settings;
    return whyNotAdmitted({
      id: state.self.id,
      address: ownAddress.in(state),
      clusterId: state.clusterId,
      invitedForMs: this.#invitedAt === null ? 0 : clock.now() - this.#invitedAt,
      isQuarantined: this.isQuarantined(),
      orphanReport: this.#boot.orphan?.report,
      bootstrapNode: bootstrap?.[0] ?? null,
      waiting: this.waiting,
      asked: this.#parts.joining.hints,
      peers: this.peers,
    });
  }

  /** Returns what is known about why these members of this replica's cluster do not respond. */
  whySilent(ids: readonly NodeId[]): string[] {
    return obstaclesOf(this.peers, ids).flatMap(({ reason, message }) =>
      reason === 'in-cluster' ? [] : message,
    );
  }

  /** Records what a message says about its sender, and answers a request that this replica cannot help. */
  observe(envelope: Envelope): void {
    const { state } = this.#boot.core;
    const { group, message } = envelope;
    if (group === state.group && (state.leader !== null || isRaftMessage(message)) && !logIsEmpty(state))
      return;
    this.peers.observe(envelope);
    const notice = isStartupRequest(message) ? this.#noticeFor(envelope) : null;
    if (notice !== null) this.#parts.notices.answer(envelope, state, notice);
  }

  /**
   * Emits the events. Call this only from the replica's event loop, which first runs after the caller of
   * `open` has had a chance to attach listeners.
   */
  afterDrain(): void {
    const { state } = this.#boot.core;
    const { putAside } = this.#boot.instance.identity;
    if (!this.#isLossReported && logIsEmpty(state)) {
      if (putAside !== undefined) this.#parts.emit('storage-quarantined', putAside);
      else if (this.#boot.orphan) this.#parts.emit('state-orphaned', this.#boot.orphan);
    }
    this.#isLossReported = true;
    if (state.clusterId === null || !logIsEmpty(state)) this.#invitedAt = null;
    else this.#invitedAt ??= this.#settings.clock.now();
    const { waiting } = this;
    // The wording of a connection error can change with every attempt, so it does not count as a change.
    const text =
      waiting === null ? '' : JSON.stringify(waiting, (key, value) => (key === 'message' ? null : value));
    if (waiting !== null && text !== this.#lastWaitingJson) this.#parts.emit('bootstrap-waiting', waiting);
    this.#lastWaitingJson = text;
  }

  #noticeFor({ from, group, message }: Envelope): Notice | null {
    const { state } = this.#boot.core;
    const { bootstrap, join } = this.#settings;
    const { waiting, isOverdue } = this.#parts.bootstrapping;
    if (group !== state.group) return { reason: 'other-group', ids: [] };
    if (this.isQuarantined()) return { reason: 'quarantined', ids: [] };
    if (this.#boot.orphan && logIsEmpty(state)) return { reason: 'orphaned-state', ids: [] };
    if (state.clusterId !== null || !logIsEmpty(state)) return null;
    if (join !== null) return { reason: 'joining', ids: [] };
    if (waiting?.knownBy !== undefined) {
      return { reason: 'known-to-cluster', ids: waiting.knownBy.map(({ id }) => id) };
    }
    if (message.kind === 'BootstrapQuery') return null;
    const [first] = bootstrap ?? [];
    if (first === undefined) return { reason: 'unconfigured', ids: [] };
    // The members of a new cluster send each other join requests, which need no answer if all goes well.
    if (!isOverdue && bootstrap?.some(({ id }) => id === from.id)) return null;
    if (waiting === null || first.id !== state.self.id)
      return { reason: 'awaiting-bootstrap', ids: [first.id] };
    const { unanswered, notEmpty, differing } = waiting;
    const ids = new Set([...unanswered, ...notEmpty, ...differing.map(({ id }) => id)]);
    return { reason: 'bootstrapping', ids: [...ids] };
  }

  /** Whether this replica's storage was quarantined, and no cluster has readmitted it since. */
  isQuarantined(): boolean {
    return this.#boot.instance.identity.putAside !== undefined && logIsEmpty(this.#boot.core.state);
  }
}
