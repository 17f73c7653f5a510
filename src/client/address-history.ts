import type { Refusal } from './obstacle.ts';

/** The known addresses of one replica, which are dialled in rotation, and how each last responded. */
export class AddressHistory {
  #addresses: readonly string[] = [];
  #attempts = 0;
  /** The address at which the replica was last reached, or null if it never was. */
  #proven: string | null = null;
  readonly #failures = new Map<string, FailedAttempt>();
  /** How many attempts have reached a wrong replica since the failures were last forgotten. */
  #otherReceivers = 0;

  get addresses(): readonly string[] {
    return this.#addresses;
  }

  /** Replaces the addresses. Returns false if they are unchanged. */
  replace(addresses: readonly string[]): boolean {
    if (addresses.join(' ') === this.#addresses.join(' ')) return false;
    this.#addresses = addresses;
    this.#attempts = 0;
    return true;
  }

  /** Returns the address to dial next, or undefined if there is none. */
  next(): string | undefined {
    this.#attempts += 1;
    return this.#addresses[(this.#attempts - 1) % this.#addresses.length];
  }

  /** Records that the replica was reached. The next reconnect starts with the same address. */
  onReached(address: string): void {
    this.#attempts = Math.max(0, this.#addresses.indexOf(address));
    this.#proven = address;
    this.forgetFailures();
  }

  onFailed(address: string, why: string, refusal: Refusal | null): void {
    const last = this.#failures.get(address);
    if (refusal?.reason === 'other-receiver') this.#otherReceivers += 1;
    this.#failures.set(address, { why, refusal, repeats: last?.why === why ? last.repeats + 1 : 1 });
  }

  forgetFailures(): void {
    this.#failures.clear();
    this.#otherReceivers = 0;
  }

  /** Whether wrong replicas have answered too few times to show that the addresses are wrong. */
  get mayBeBalanced(): boolean {
    return this.#otherReceivers < OTHER_RECEIVER_REPEATS * this.#addresses.length;
  }

  /**
   * The refusal that keeps the client from this replica, or null if another attempt may succeed. The address
   * that last worked decides, because another server may have taken over an outdated one. If none has worked,
   * all must be refused.
   */
  get refusal(): Refusal | null {
    const proven = this.#addresses.filter((address) => address === this.#proven);
    let oldest: Refusal | null = null;
    for (const address of proven.length > 0 ? proven : this.#addresses) {
      const { refusal = null, repeats = 0 } = this.#failures.get(address) ?? {};
      if (refusal === null || (refusal.reason === 'other-receiver' && repeats < OTHER_RECEIVER_REPEATS))
        return null;
      if (oldest === null || refusal.dialledAt < oldest.dialledAt) oldest = refusal;
    }
    return oldest;
  }
}

interface FailedAttempt {
  readonly why: string;
  readonly refusal: Refusal | null;
  /** The number of consecutive attempts at this address that failed with the same message. */
  readonly repeats: number;
}

/**
 * How often in a row the same wrong replica must answer before the address counts as wrong. Behind a load
 * balancer or a DNS name with several addresses, another attempt can reach the right one. With two replicas
 * behind the address, chosen at random, one client in a million still gives up by mistake.
 */
const OTHER_RECEIVER_REPEATS = 20;
