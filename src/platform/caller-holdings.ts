import { exceedsShare } from './caller-share.ts';

/** Counts the use of a limit, and the part of it that each named caller holds. The amounts are integers. */
export class CallerHoldings {
  used = 0;
  /** The part of `used` that named callers hold. */
  named = 0;
  readonly #held = new Map<string, number>();

  /** @param caller - Undefined for a client without a credential, and for the member's own process. */
  add(caller: string | undefined, amount: number): void {
    this.used += amount;
    if (caller === undefined) return;
    this.named += amount;
    const held = (this.#held.get(caller) ?? 0) + amount;
    if (held === 0) this.#held.delete(caller);
    else this.#held.set(caller, held);
  }

  /** Whether the caller must leave the rest of the limit to the others. */
  isOverShare(caller: string | undefined, limit: number): boolean {
    if (caller === undefined) return false;
    return exceedsShare({ limit, used: this.used, held: this.#held.get(caller) ?? 0 });
  }
}

/** The explanation of a refusal after `isOverShare`. @param things - Such as "watches". */
export function overShareText(caller: string | undefined, things: string): string {
  return `the caller ${caller} holds most of the ${things} that this member has room for, and the rest is kept for other callers`;
}
