import type { MigrationPermit } from '../../../../node/base/manifests.ts';
import type { Clock } from '../../../../platform/clock.ts';
import { Timer } from '../../../../platform/timer.ts';
import type { Claim, SlotQueue } from './slot-queue.ts';

/** The parts of a replica that a slot uses. */
export interface MigratingReplica {
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
  /** Returns the size of the state, and enters it in the sum of the thread. */
  measure(): number;
  /** Returns the size of the trial's writes or of the parts, or null unless a migration is running or has left parts. */
  migrationBytes(): number | null;
  /** Returns a promise if a snapshot is being written. It never rejects. */
  snapshotInProgress(): Promise<void> | undefined;
  leads(): boolean;
}

/** The holder of a slot is stalled after this many election timeouts without a step. A pause of the process counts as one. */
const IDLE_CHECKS_MAX = 10;

/**
 * One replica's right to hold a second copy of its state (`SlotQueue`). A trial needs it, and so do the parts of a migration up to
 * their activation, also in a replay. A leader keeps it from the trial to the activation. So it has one large migration in flight,
 * and its failure leaves the parts of only one.
 *
 * **Why hosts do not deadlock.** A replica that waits for its slot still votes, stores entries and acknowledges them. A leader
 * appends the parts and their activation together, so the holder of a slot gets the rest of them even while other hosts wait.
 *
 * That leaves a migration that has no quorum, the parts of a deposed leader, which only an entry of its successor deletes, and a
 * trial that hangs. The holder then *stalls*: it gives up the slot, and its writes count as part of the thread's states. It needs
 * a new slot for its next part.
 */
export class MigrationSlot implements MigrationPermit {
  readonly #queue: SlotQueue;
  readonly #replica: MigratingReplica;
  readonly #timer: Timer;
  #claim: Claim | null = null;
  /** Present while the claim waits. */
  #waiting: { readonly ended: Promise<void>; readonly end: () => void } | null = null;
  #idleChecks = 0;
  #isStalled = false;
  #awaitsSnapshot = false;
  #isClosed = false;

  constructor(queue: SlotQueue, replica: MigratingReplica) {
    this.#queue = queue;
    this.#replica = replica;
    this.#timer = new Timer(replica.clock);
  }

  get isWaiting(): boolean {
    return this.#waiting !== null;
  }

  /** The memory that a migration holds without a slot. */
  get stalledBytes(): number {
    return this.#isStalled ? (this.#replica.migrationBytes() ?? 0) : 0;
  }

  take(): Promise<void> | undefined {
    this.onStep();
    if (this.#claim !== null || this.#isClosed) return this.#waiting?.ended;
    const bytes = this.#replica.measure();
    const isUrgent = (): boolean => this.#isStalled || this.#replica.leads();
    this.#claim = { bytes, isUrgent, onGranted: () => this.#onGranted() };
    this.#timer.start(this.#replica.electionTimeoutMs, this.#check);
    if (this.#queue.request(this.#claim)) return void this.#onGranted();
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    this.#waiting = { ended, end };
    return ended;
  }

  /** Called whenever a migration makes progress. */
  onStep(): void {
    this.#idleChecks = 0;
  }

  leave(): void {
    if ((this.#claim === null && !this.#isStalled) || this.#awaitsSnapshot) return;
    // A snapshot that began before the activation keeps the old rows alive.
    const written = this.#isMigrating || this.isWaiting ? undefined : this.#replica.snapshotInProgress();
    this.#awaitsSnapshot = written !== undefined;
    if (!this.#awaitsSnapshot) this.#endUnlessMigrating();
    void written?.then(() => {
      this.#awaitsSnapshot = false;
      this.#endUnlessMigrating();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#end({ isStalled: false });
  }

  get #isMigrating(): boolean {
    return this.#replica.migrationBytes() !== null;
  }

  #onGranted(): void {
    this.#setStalled(false);
    this.#endWait();
    this.onStep();
  }

  /** A waiting replica asks again, because it may have been elected, or rows may have been deleted. */
  readonly #check = (): void => {
    this.#timer.start(this.#replica.electionTimeoutMs, this.#check);
    this.#idleChecks += 1;
    if (this.isWaiting) {
      if (this.#queue.request(this.#claim as Claim)) this.#onGranted();
    } else if (this.#idleChecks >= IDLE_CHECKS_MAX) this.#end({ isStalled: this.#isMigrating });
  };

  #endUnlessMigrating(): void {
    if (!this.#isMigrating) this.#end({ isStalled: false });
  }

  #end({ isStalled }: { readonly isStalled: boolean }): void {
    const claim = this.#claim;
    this.#claim = null;
    this.#timer.stop();
    this.#endWait();
    this.#setStalled(isStalled);
    if (claim !== null) this.#queue.release(claim);
  }

  #endWait(): void {
    this.#waiting?.end();
    this.#waiting = null;
  }

  /** Also renews the sum of the thread, by which the next claim and the next trial are judged. */
  #setStalled(isStalled: boolean): void {
    this.#isStalled = isStalled;
    this.#queue.setStalled(this, isStalled);
    this.#replica.measure();
  }
}
