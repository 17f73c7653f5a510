// A grant is `KIND:NAME`, and one that ends in `*` covers every name with that beginning. Whatever no grant covers is refused, so
// a member can ignore a kind that only a later release knows.

export type GrantKind = 'call' | 'read' | 'write' | 'lock' | 'job' | 'user' | 'sql' | 'admin';

/** The holder of a credential, as the cluster's secret has signed it. The dates are in milliseconds since the epoch. */
export interface NamedCaller {
  readonly name: string;
  readonly grants: readonly string[];
  readonly issuedAt: number;
  readonly expiresAt: number | null;
}

export const CALLER_NAME = /^[A-Za-z][\w-]{0,63}$/;
/** The names of a definition are identifiers, so any other name after `call:` is a mistake, except for `QUEUE/GROUP`. */
const GRANT =
  /^(call:(\*|[A-Za-z]\w*(\*|\/(\*|[^*\p{Cc}\p{Cs}]+\*?))?)|(read|write|lock|job|user):(\*|[^*\p{Cc}\p{Cs}]+\*?)|sql:(read|write|\*)|admin:(status|read|\*))$/u;
export const GRANT_FORMS =
  'call:NAME, call:QUEUE/GROUP, read:KEY, write:KEY, lock:NAME, job:NAME or user:NAME, which may end in *, or sql:read, sql:write, sql:*, admin:status, admin:read or admin:*';

export const isGrant = (text: unknown): boolean => typeof text === 'string' && GRANT.test(text);

/**
 * Whether a text has the rest of a list after its grant, which would count as part of the name. A key may have commas and spaces, so
 * they are left over only at the ends of the name, or before another kind.
 */
export const hasLeftOver = (text: string): boolean =>
  /^\w+:\s|[\s,;]$|[\s,;|]["']?(call|read|write|lock|job|user|sql|admin):/.test(text);

/** Returns the names and prefixes that a caller's grants of one kind have. */
export function patternsOf({ grants }: NamedCaller, kind: GrantKind): string[] {
  return grants.flatMap((grant) => (grant.startsWith(`${kind}:`) ? grant.slice(kind.length + 1) : []));
}

/** Each of these grants includes those before it. */
const ADMIN_LEVELS = ['status', 'read', '*'] as const;
export type AdminLevel = (typeof ADMIN_LEVELS)[number];

export function hasAdminGrant({ grants }: NamedCaller, level: AdminLevel): boolean {
  return ADMIN_LEVELS.slice(ADMIN_LEVELS.indexOf(level)).some((one) => grants.includes(`admin:${one}`));
}

/**
 * Whether a caller can take a backup, but has no grant to change anything. A backup has the ids of all sessions, and an id is all that
 * protects a session from being closed, or from having its sequence numbers used up. So such a caller may use no session.
 */
export function isBackupReader({ grants }: NamedCaller): boolean {
  return grants.includes('admin:read') && grants.every((grant) => READING_GRANT.test(grant));
}

const READING_GRANT = /^(read:|user:|sql:read$|admin:(status|read)$)/;

/** Returns null if the pattern matches only itself. */
export const prefixOf = (pattern: string): string | null =>
  pattern.endsWith('*') ? pattern.slice(0, -1) : null;

/** Returns a test of whether any of the patterns matches a name. A request may hold any value in the place of one. */
export function matcherOf(patterns: readonly string[]): (name: unknown) => boolean {
  const names = new Set(patterns);
  const prefixes = patterns.flatMap((pattern) => prefixOf(pattern) ?? []);
  return (name) =>
    typeof name === 'string' && (names.has(name) || prefixes.some((prefix) => name.startsWith(prefix)));
}

/** Returns the reason for a refusal, worded to follow the caller's name. */
export function lacksGrant(kind: GrantKind, name: unknown): string {
  const shown = typeof name === 'string' ? name.slice(0, NAME_SHOWN_MAX) : '*';
  return `lacks the grant ${JSON.stringify(`${kind}:${shown}`)}`;
}

const NAME_SHOWN_MAX = 200;
