import type { Verdicts } from './verdicts.ts';

/** The process of a worker, or of the holder of a lease. */
export interface Holder {
  readonly name: string;
  isRunning(): boolean;
  /** Whether the process runs, and has not just resumed. None of its timers is overdue then. */
  isAwake(): boolean;
  hasNeverPaused(): boolean;
}

/** An attempt or a lease, as the code that uses it sees it. */
export interface Holding {
  readonly holder: Holder;
  readonly signal: () => AbortSignal;
  /** Whether a listener has been called. It is undefined for code that does not listen to its signal. */
  hasHeard?: boolean;
}

export const claimName = (id: string, token: number | undefined): string =>
  `the claim ${token} of the task ${id}`;
export const leaseName = (lease: number | null): string => `the lease ${lease}`;

/** Compares the signals of claims and leases with the moment at which the first replica applies their release. */
export class Holdings {
  readonly #verdicts: Verdicts;
  readonly #begun = new Set<string>();
  readonly #inUse = new Map<string, Holding>();
  readonly #released = new Set<string>();
  /** An operator has ended these, of which their holders learn only later. */
  readonly #taken = new Set<string>();
  /** The time at which each claim was stopped from outside. */
  readonly #stoppedAtMs = new Map<string, number>();

  constructor(verdicts: Verdicts) {
    this.#verdicts = verdicts;
  }

  /** The holding is in use until the result is disposed of. */
  use(name: string, holding: Holding): Disposable {
    this.#verdicts.require('fence-holds', !this.#begun.has(name), () => `${name} was handed out twice`);
    this.#begun.add(name);
    this.#inUse.set(name, holding);
    this.check(name);
    return { [Symbol.dispose]: () => void this.#inUse.delete(name) };
  }

  onStopped(name: string, nowMs: number): void {
    this.#stoppedAtMs.set(name, nowMs);
  }

  stoppedAtMs(name: string): number | undefined {
    return this.#stoppedAtMs.get(name);
  }

  onTakenAway(name: string): void {
    this.#taken.add(name);
  }

  onReleased(name: string): void {
    if (this.#taken.has(name)) return;
    this.#released.add(name);
    const holding = this.#inUse.get(name);
    if (holding?.hasHeard !== undefined && holding.holder.isAwake())
      this.#verdicts.require(
        'signals-precede',
        holding.hasHeard,
        () => `${name} was released before the listener of its signal on ${holding.holder.name} was called`,
      );
    this.check(name);
  }

  /** A holder calls this whenever it continues, because it may have been paused during the release. */
  check(name: string): void {
    const holding = this.#inUse.get(name);
    if (holding === undefined || !this.#released.has(name) || !holding.holder.isRunning()) return;
    this.#verdicts.require(
      'signals-precede',
      hasAborted(holding),
      () => `${name} was released, but its signal on ${holding.holder.name} has not aborted`,
    );
  }

  /** Called when a call was refused, although the cluster has not ended its claim or lease. */
  onRefused(name: string): void {
    const holding = this.#inUse.get(name);
    if (holding === undefined) return;
    this.#verdicts.require(
      'fence-holds',
      hasAborted(holding),
      () => `a call was refused, although ${name} lasts`,
    );
  }
}

const hasAborted = ({ signal }: Holding): boolean => signal().aborted;
