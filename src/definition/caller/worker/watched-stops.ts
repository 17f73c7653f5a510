import type { Clock } from '../../../platform/clock.ts';
import type { Stopped } from '../../protocol/queues.ts';

/** The watch lags behind the rounds, so a worker waits this long before it reports on a stopped claim that it does not hold. */
const STRAY_MS = 1000;

export interface OwnClaim {
  readonly id: string;
  readonly token: number;
}

const keyOf = ({ id, token }: OwnClaim): string => `${token} ${id}`;

/** The stopped claims of a worker's lease, as its watch has last shown them. */
export class WatchedStops {
  readonly #clock: Clock;
  #claims = new Map<string, OwnClaim>();
  #straysAt = Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The time until `takeStrays` may have a result. */
  get waitMs(): number {
    return this.#straysAt - this.#clock.now();
  }

  update(stopped: readonly Stopped[], ownLease: number | undefined): void {
    const claims = stopped.flatMap(([id, token, lease]) => (lease === ownLease ? { id, token } : []));
    this.#claims = new Map(claims.map((claim) => [keyOf(claim), claim]));
    this.#straysAt = claims.length === 0 ? Infinity : Math.min(this.#straysAt, this.#clock.now() + STRAY_MS);
  }

  has(claim: OwnClaim): boolean {
    return this.#claims.size > 0 && this.#claims.has(keyOf(claim));
  }

  /**
   * Returns the stopped claims that the worker does not hold, and that nothing else would end. The answer with such a claim was lost, or its
   * report went to a leader of 0.13.0. No round may be in flight, because its answer could still bring the claim.
   */
  takeStrays(held: Iterable<OwnClaim>): OwnClaim[] {
    if (this.#claims.size === 0 || this.waitMs > 0) return [];
    this.#straysAt = this.#clock.now() + STRAY_MS;
    const strays = new Map(this.#claims);
    for (const claim of held) strays.delete(keyOf(claim));
    return [...strays.values()];
  }
}
