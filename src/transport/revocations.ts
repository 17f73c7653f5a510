import { CALLER_NAME, type NamedCaller } from '../platform/grants.ts';
import { messageOf } from '../platform/thrown-value.ts';

/** Entries of the form `NAME`, or `NAME@DATE` for the credentials that were issued up to that date. */
export type Revoked = readonly string[] | (() => readonly string[]);

/** A date without a zone would depend on the member's. A day alone lasts until its end in UTC. */
const DATE = /^\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d))?$/;

/**
 * The credentials that a member refuses although its secret has signed them. The list is a setting of each member. In the
 * replicated state, a restore would revive a credential.
 */
export class Revocations {
  /** The entries in effect, sorted. */
  entries: readonly string[] = [];
  /** Why the latest list is not in effect, or null. */
  problem: string | null = null;
  readonly #read: () => unknown;
  /** For each name, the latest date of issue that is revoked. */
  #revokedUpTo = new Map<string, number>();

  constructor(revoked: Revoked = []) {
    this.#read = typeof revoked === 'function' ? revoked : () => revoked;
    this.reload();
  }

  /** A list that cannot be read leaves the last one in effect. An empty one would revive every credential. */
  reload(): void {
    try {
      const entries = this.#read();
      this.#revokedUpTo = parse(entries);
      this.entries = [...new Set(entries as string[])].sort();
      this.problem = null;
    } catch (error) {
      this.problem = messageOf(error);
    }
  }

  /** Whether this list refuses all credentials that an entry of another list does. */
  covers(entry: string): boolean {
    return parse([entry])
      .entries()
      .every(([name, upTo]) => upTo <= (this.#revokedUpTo.get(name) ?? Number.NEGATIVE_INFINITY));
  }

  /** Returns why a credential may no longer be used, or null. */
  whyEnded({ name, issuedAt, expiresAt }: NamedCaller, nowMs: number): string | null {
    if (issuedAt <= (this.#revokedUpTo.get(name) ?? Number.NEGATIVE_INFINITY))
      return `the credential of ${name} was revoked`;
    if (expiresAt === null || nowMs < expiresAt) return null;
    return `the credential of ${name} expired at ${new Date(expiresAt).toISOString()}`;
  }
}

function parse(entries: unknown): Map<string, number> {
  if (!Array.isArray(entries)) throw new Error('expected a list of names');
  const revokedUpTo = new Map<string, number>();
  for (const [position, entry] of entries.entries()) {
    const [name = '', date, ...rest] = typeof entry === 'string' ? entry.split('@') : [];
    const upTo = date === undefined ? Number.POSITIVE_INFINITY : timeOf(date);
    // The entry is not shown, because it may be the credential itself.
    if (!CALLER_NAME.test(name) || Number.isNaN(upTo) || rest.length > 0)
      throw new Error(`entry ${position + 1} is neither NAME nor NAME@DATE, as in worker@2027-01-08T12:00Z`);
    revokedUpTo.set(name, Math.max(upTo, revokedUpTo.get(name) ?? upTo));
  }
  return revokedUpTo;
}

function timeOf(date: string): number {
  if (!DATE.test(date)) return Number.NaN;
  return Date.parse(date.includes('T') ? date : `${date}T23:59:59.999Z`);
}
