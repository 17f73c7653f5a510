import { RepairFailed } from '../../common/errors.ts';
import type { RequestLimits } from '../../common/requests/request.ts';
import type {
  ConsistencyStatus,
  RepairStateOptions,
  StateRepaired,
} from '../../common/status/consistency.ts';
import { type MemberId, type ReplicaId, sameMember } from '../../raft/identity.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import type { Observer } from '../base/observation.ts';
import type { BootService } from '../base/service.ts';
import { Checks } from './checks.ts';
import { withOtherBytes } from './comparison.ts';
import { EnvironmentChecks } from './environment-checks.ts';
import type { AnyStateMachine, FingerprinterParts } from './fingerprinter.ts';
import { type ConsistencyMessage, parseMessage, TOPIC } from './messages.ts';
import { Monitor } from './monitor.ts';
import { type ConsistencyBoot, PeerChannel, type PeerChannelParts } from './peer-channel.ts';
import { StateRepair, type StateRepairParts } from './state-repair.ts';
import { StateSource } from './state-source.ts';
import type { Finding } from './verdict.ts';

type ConsistencyParts = {
  readonly plugin?: { whyDiverged?(): string | null } | undefined;
} & PeerChannelParts &
  FingerprinterParts &
  StateRepairParts & {
    readonly settings: { readonly observer: Observer | null };
    readonly reads: { refuseAll(why: string | null): void };
  };

interface ConsistencyOptions {
  readonly stateMachine: AnyStateMachine;
  readonly isolateDiverged?: boolean | undefined;
}

const nothingCompared: Finding = {
  verdict: 'unknown',
  reason: 'no comparison has been made yet',
  agreedIndex: 0,
  divergence: null,
  minority: [],
  isInMinority: false,
};

/**
 * Detects that replicas have different states, isolates this replica if it is in the minority, and repairs it on
 * request. See docs/reference/consistency.md. Like the state machine, it survives a reopening of the storage.
 */
export class Consistency {
  readonly monitor: Monitor;
  readonly checks: Checks;
  readonly #parts: ConsistencyParts;
  readonly #stateMachine: AnyStateMachine;
  readonly #mayIsolate: boolean;
  readonly #channel: PeerChannel;
  readonly #environmentChecks: EnvironmentChecks;
  readonly #repair: StateRepair;
  readonly #source: StateSource;
  #finding = nothingCompared;
  #agreedAt: number | null = null;
  #isIsolated = false;
  #hasSuspected = false;
  /** The snapshot that another member most recently began to send. */
  #incoming: { readonly source: MemberId; readonly digest: string } | null = null;

  constructor(parts: ConsistencyParts, { stateMachine, isolateDiverged }: ConsistencyOptions) {
    this.#parts = parts;
    this.#stateMachine = stateMachine;
    this.#channel = new PeerChannel(parts);
    this.monitor = new Monitor(parts, this.#channel, stateMachine, (finding) => this.#onFinding(finding));
    this.checks = new Checks(this.#channel, this.monitor, () => this.status);
    this.#environmentChecks = new EnvironmentChecks(parts.clock, this.#channel, this.monitor, this.checks);
    this.#repair = new StateRepair(parts, this.#channel, (source, meta) => this.#onIncoming(source, meta));
    this.#source = new StateSource(parts, this.#channel, () =>
      this.#repair.isRunning ? 'it is being repaired itself' : this.#missingMethod(),
    );
    this.#mayIsolate = isolateDiverged ?? true;
  }

  get status(): ConsistencyStatus {
    const agreedMsAgo = this.#agreedAt === null ? null : this.#parts.clock.now() - this.#agreedAt;
    const { isInMinority: _, ...finding } = this.#finding;
    return { ...finding, agreedMsAgo, isolated: this.#isIsolated };
  }

  /** Explains why this replica serves nothing, or is null if it is not isolated. */
  get isolation(): string | null {
    return this.#isIsolated
      ? `this replica is isolated until it is repaired, because ${this.#finding.reason}`
      : null;
  }

  serviceFor(current: ConsistencyBoot): BootService {
    return {
      receives: ['InstallSnapshot'],
      begin: () => this.#begin(current),
      receive: ({ from, message }) => {
        if (message.kind === 'InstallSnapshot') this.#onIncoming(from, message.snapshot);
        return false;
      },
      stop: () => this.end(),
    };
  }

  #begin(current: ConsistencyBoot): void {
    this.#channel.current = current;
    current.negotiation.handle(TOPIC, (from, body) => {
      const message = parseMessage(body);
      if (message !== null) this.#receive(from, message);
    });
    this.monitor.begin();
    if (this.#finding.minority.length > 0) this.#tellCore();
  }

  /** Called when the storage closes or fails, and when the node stops. */
  end(): void {
    this.#channel.current = null;
    this.monitor.end();
    this.#environmentChecks.end();
    this.#source.end();
    this.#channel.notify();
  }

  #onIncoming(source: MemberId, { digest }: SnapshotMeta): void {
    this.#incoming = { source, digest };
  }

  onSnapshotBegun(): void {
    this.monitor.fingerprinter.onSnapshotBegun(this.monitor.comparison.own);
  }

  onSnapshotTaken(meta: SnapshotMeta): void {
    this.monitor.fingerprinter.onSnapshot(this.monitor.comparison.own, meta);
  }

  onRestored(meta: SnapshotMeta): void {
    this.monitor.onRestored(meta, this.#incoming?.digest === meta.digest ? this.#incoming.source : null);
  }

  async repair(options: RepairStateOptions, limits: RequestLimits): Promise<StateRepaired> {
    const missing = this.#missingMethod();
    if (missing !== null)
      throw new RepairFailed(`this replica cannot be repaired: ${missing}`, { reason: 'no-snapshot-method' });
    const repaired = await this.#repair.repair(options, limits);
    this.monitor.update();
    this.monitor.broadcast();
    this.#parts.emit('state-repaired', repaired);
    return repaired;
  }

  #missingMethod(): string | null {
    const missing = (['snapshot', 'restore'] as const).find((name) => this.#stateMachine[name] === undefined);
    return missing === undefined ? null : `its state machine has no ${missing}()`;
  }

  #receive(from: ReplicaId, message: ConsistencyMessage): void {
    if (!this.monitor.peers.some(({ member }) => sameMember(member, from))) return;
    switch (message.kind) {
      case 'report':
        this.monitor.onReport(from, message.report, message.wantsReply);
        break;
      case 'check':
        this.checks.onRequest(from, message.id);
        break;
      case 'check-appended':
        this.checks.onAppended(message.id, message);
        break;
      case 'state-request':
        this.#source.onRequest(from, message);
        break;
      case 'state-done':
        this.#source.onDone(from, message.id);
        break;
      default:
        this.#repair.onAnswer(message);
    }
  }

  #onFinding(finding: Finding): void {
    const { clock, settings, emit } = this.#parts;
    const last = this.#finding;
    this.#finding = this.#withLikelyCause(finding);
    if (finding.agreedIndex > last.agreedIndex) this.#agreedAt = clock.now();
    const mustIsolate = this.#mayIsolate && finding.isInMinority;
    if (mustIsolate !== this.#isIsolated) {
      this.#isIsolated = mustIsolate;
      this.#parts.reads.refuseAll(this.isolation);
    }
    this.checks.confirmIfNeeded();
    this.#environmentChecks.review();
    this.#suspectOnce();
    if (headlineOf(finding) === headlineOf(last)) return;
    if (finding.minority.length > 0 || last.minority.length > 0) this.#tellCore();
    if (finding.verdict === 'diverged') settings.observer?.({ kind: 'alarm', reason: finding.reason });
    if (finding.verdict === 'diverged' || last.verdict === 'diverged') this.monitor.broadcast();
    emit('consistency-changed', this.status);
  }

  #withLikelyCause(finding: Finding): Finding {
    if (finding.verdict !== 'diverged') return finding;
    const cause = this.#parts.plugin?.whyDiverged?.() ?? this.#environmentChecks.describeDifference();
    return cause ? { ...finding, reason: `${finding.reason}. ${cause}` } : finding;
  }

  #suspectOnce(): void {
    const [suspect] = this.#hasSuspected ? [] : withOtherBytes(this.monitor.peers);
    if (suspect?.view === undefined) return;
    this.#hasSuspected = true;
    const { id: peer } = suspect.member;
    const { index } = suspect.view.lastState;
    const reason = `the snapshot of entry ${index} has other bytes than that of ${peer}`;
    this.#parts.settings.observer?.({ kind: 'alarm', reason });
    this.#parts.emit('divergence-suspected', { index, peer, reason });
  }

  /** Assumes that the other members follow the same rule for isolation as this replica. */
  #tellCore(): void {
    if (!this.#mayIsolate) return;
    const { minority } = this.#finding;
    this.#channel.current?.actions.input((now, core) => core.setIsolated(now, this.#isIsolated, minority));
  }
}

/** The parts of a finding whose change is reported. */
function headlineOf({ verdict, minority, isInMinority }: Finding): string {
  return [verdict, isInMinority, ...minority].join();
}
