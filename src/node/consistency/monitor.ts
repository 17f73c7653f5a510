import { Timer } from '../../platform/timer.ts';
import type { MemberId } from '../../raft/identity.ts';
import type { Entry, Index, Position, Term } from '../../raft/log/entry.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { Comparison, type Peer, type Report } from './comparison.ts';
import { SUMMARY_REFUSALS } from './evidence.ts';
import { type AnyStateMachine, Fingerprinter, type FingerprinterParts } from './fingerprinter.ts';
import type { PeerChannel, PeerChannelParts } from './peer-channel.ts';
import type { Finding } from './verdict.ts';

/** The interval between reports, in heartbeats. It is shorter than the time that a group needs to quiesce. */
const REPORT_HEARTBEATS = 8;
/** How often an idle replica repeats its request for a report that is missing. */
const IDLE_TICKS_MAX = 8;
/** Run numbers start at the boot number times this, so that they increase across restarts. */
const RUNS_PER_BOOT = 2 ** 20;

/**
 * Collects this replica's evidence as entries are applied, and exchanges it with every other member. No
 * replica relies on the leader's view, because the leader may be the one that differs.
 *
 * A replica reports periodically while it applies entries. It also reports at once when it has a new fingerprint:
 * that is when a snapshot is taken, after which a restart could no longer reproduce the evidence. An idle
 * replica has no timer and sends nothing, and no message here reaches the Raft core or wakes a group.
 */
export class Monitor {
  readonly comparison: Comparison;
  readonly fingerprinter: Fingerprinter;
  /** The last entry that may have changed the state. A restored state may have been changed by any entry that it covers. */
  writeIndex: Index = 0;
  /** The last check entry of the current run, and the time at which it was applied. */
  lastCheck: { readonly index: Index; readonly at: number } | null = null;
  readonly #parts: PeerChannelParts;
  readonly #channel: PeerChannel;
  readonly #onFinding: (finding: Finding) => void;
  #lastTerm: Term = 0;
  readonly #timer: Timer;
  #isUpdateScheduled = false;
  #idleTicks = 0;
  /** The applied index at the last two ticks, oldest first. A peer has that long to report an index. */
  #marks: readonly [Index, Index] = [0, 0];
  #requiredIndex: Index = 0;
  /** The last report to the peers. `through` is null if they have not heard of the current run. */
  #reported: { readonly through: Index | null; readonly disputes: string } = {
    through: null,
    disputes: '[]',
  };
  #unreportedRefusals = 0;

  constructor(
    parts: PeerChannelParts & FingerprinterParts,
    channel: PeerChannel,
    stateMachine: AnyStateMachine,
    onFinding: (finding: Finding) => void,
  ) {
    this.#timer = new Timer(parts.clock);
    this.#parts = parts;
    this.#channel = channel;
    this.#onFinding = onFinding;
    this.fingerprinter = new Fingerprinter(parts, stateMachine, () => {
      this.broadcast();
      this.#updateSoon();
    });
    this.comparison = new Comparison({ run: 0, kind: this.fingerprinter.kind, restoredAt: 0 });
  }

  /** The other members. Empty while the storage is not open. */
  get peers(): Peer[] {
    const state = this.#channel.current?.boot.core.state;
    return state === undefined ? [] : this.comparison.peers(state.self, currentConfiguration(state));
  }

  /** Called when the storage has opened, before any entry is applied. */
  begin(): void {
    // A wiped storage counts its boots from 1 again, and a replica survives that only if it has applied nothing.
    if (this.comparison.own.to === 0) this.#startRun(0, null);
    else this.#arm();
  }

  end(): void {
    this.#timer.stop();
  }

  /** Called after each entry is applied and before the next one starts. */
  onApplied(entry: Entry, isRefused: boolean): void {
    const { own } = this.comparison;
    own.to = entry.index;
    if (isRefused) this.#onRefused(entry.index);
    if (entry.kind !== 'noop') this.writeIndex = entry.index;
    // A check entry is a no-op other than the one that starts a term.
    else if (entry.term === this.#lastTerm) {
      this.lastCheck = { index: entry.index, at: this.#parts.clock.now() };
      this.fingerprinter.onCheckEntry(own, this.peers);
    }
    this.#lastTerm = entry.term;
    if (!this.#timer.isRunning) this.#arm();
  }

  /** @param source - The member that sent the snapshot, or null if it was found in the storage. */
  onRestored(meta: SnapshotMeta, source: MemberId | null): void {
    this.onResumed(meta, source);
    this.fingerprinter.onSnapshot(this.comparison.own, meta);
  }

  /** Called when the state is that of `position` without having applied the entries, as a persistent one can be. */
  onResumed({ index, term }: Position, source: MemberId | null = null): void {
    this.#startRun(index, source);
    this.#lastTerm = term;
    this.#updateSoon();
    this.#arm();
  }

  onReport(from: MemberId, report: Report, wantsReply: boolean): void {
    this.comparison.receive(from, report);
    this.update();
    // The reply tells a peer that is far behind which check entries it can skip.
    if (wantsReply || this.comparison.own.isOutdated(report.evidence.to)) this.#send([from], false);
  }

  /** Makes the verdict `unknown` until every peer has been compared up to `index`. */
  require(index: Index): void {
    this.#requiredIndex = Math.max(this.#requiredIndex, index);
    this.update();
  }

  /** Compares the new evidence, and passes the finding on. */
  update(): void {
    const state = this.#channel.current?.boot.core.state;
    if (state === undefined) return;
    this.#onFinding(this.comparison.evaluate(state.self, currentConfiguration(state), this.#requiredIndex));
    if (this.#hasNewDisputes()) this.#arm();
    this.#channel.notify();
  }

  /** Sends this replica's report to all peers. Those that have not reported yet are asked to. */
  broadcast(): void {
    const { peers } = this;
    if (peers.length === 0) return;
    const { own, disputes } = this.comparison;
    this.#reported = { through: own.to, disputes: JSON.stringify(disputes.all) };
    this.#unreportedRefusals = 0;
    this.ask(peers.filter(({ view }) => view === undefined));
    this.#send(
      peers.flatMap(({ member, view }) => (view === undefined ? [] : member)),
      false,
    );
  }

  /** Sends this replica's report to these peers, and asks for theirs. */
  ask(peers: readonly Peer[]): void {
    this.#send(
      peers.map(({ member }) => member),
      true,
    );
  }

  #send(to: readonly MemberId[], wantsReply: boolean): void {
    if (to.length === 0) return;
    const report = { ...this.comparison.report(), environment: this.fingerprinter.environment };
    this.#channel.send(to, { kind: 'report', report, wantsReply });
  }

  #onRefused(index: Index): void {
    this.comparison.own.addRefusal(index);
    this.#unreportedRefusals += 1;
    if (this.#unreportedRefusals === SUMMARY_REFUSALS / 2) this.broadcast();
  }

  #startRun(restoredAt: Index, source: MemberId | null): void {
    const { run, kind } = this.comparison.own;
    const first = (this.#channel.current?.boot.self.boot ?? 0) * RUNS_PER_BOOT;
    this.comparison.startRun(
      { run: restoredAt === 0 ? first : Math.max(run + 1, first), kind, restoredAt },
      source,
    );
    this.#reported = { ...this.#reported, through: null };
    this.#idleTicks = 0;
    this.writeIndex = restoredAt;
    this.lastCheck = null;
  }

  #hasNewDisputes(): boolean {
    return JSON.stringify(this.comparison.disputes.all) !== this.#reported.disputes;
  }

  /** Defers the comparison, so that no event listener runs between two commands of a batch. */
  #updateSoon(): void {
    if (this.#isUpdateScheduled) return;
    this.#isUpdateScheduled = true;
    this.#parts.clock.endOfTurn(() => {
      this.#isUpdateScheduled = false;
      this.update();
    });
  }

  #arm(): void {
    if (this.#timer.isRunning || this.#channel.current === null) return;
    // The first report of a run is sent early, because the reply may say that this replica has diverged.
    const heartbeats = this.#reported.through === null ? 1 : REPORT_HEARTBEATS;
    const delayMs = heartbeats * this.#parts.settings.raft.heartbeatIntervalMs;
    this.#timer.start(delayMs, () => this.#tick());
  }

  #tick(): void {
    const { to } = this.comparison.own;
    const rests = this.#channel.current?.boot.core.state.rests === true;
    const [older, newer] = this.#marks;
    this.#marks = [newer, to];
    this.#idleTicks = to === newer ? this.#idleTicks + 1 : 0;
    this.require(rests && this.#idleTicks > 0 ? to : older);
    const hasNews = to !== this.#reported.through || this.#hasNewDisputes();
    const missing = this.peers.filter(({ view }) => (view?.evidence.to ?? 0) < to);
    if (hasNews) this.broadcast();
    else if (!rests) this.ask(missing);
    this.#reported = { through: to, disputes: JSON.stringify(this.comparison.disputes.all) };
    // The calls above may have started the timer, but it is needed only while a peer's report is missing.
    this.#timer.stop();
    const waits = missing.length > 0 && this.#idleTicks < (rests ? 1 : IDLE_TICKS_MAX);
    if (waits) this.#arm();
  }
}
