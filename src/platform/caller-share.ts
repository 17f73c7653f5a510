// Named callers share the limits on idempotency records, watches and clients. A caller may hold a fixed multiple of what is still
// free, as a port of a switch may of its buffer (Choudhury and Hahne's dynamic threshold). So no caller is refused while a tenth of
// the limit is free, a lone caller gets nine tenths, and each caller that takes all it can leaves the others a tenth of what it found.

const HELD_PER_FREE_MAX = 9;

/** A limit and its use, in any one unit. */
export interface CallerUsage {
  readonly limit: number;
  /** The part of the limit that all users take together, including `held`. */
  readonly used: number;
  /** The part that the named caller takes. */
  readonly held: number;
}

/** Whether a named caller must leave the rest of a limit to the others. A caller that holds nothing never has to. */
export function exceedsShare({ limit, used, held }: CallerUsage): boolean {
  return held > 0 && held >= HELD_PER_FREE_MAX * (limit - used);
}
