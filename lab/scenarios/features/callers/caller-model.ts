// A naive model of grants (docs/reference/credentials.md). It shares no code with the product's rules, so that it can contradict them.

import {
  type Bounds,
  JOB_KEY_PREFIX,
  JOB_LOCK_PREFIX,
  JOB_REQUEST_PREFIX,
} from '../../../../src/coordination/protocol.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { pick } from '../../generators/families.ts';

/** Some names begin with others, so that an exact grant differs from a prefix. One user has the name of a caller. */
export const USERS = ['ann', 'anna', 'caller1'];
export const AREAS = ['a/', 'a/b/', 'ab/', 'c/'];

const KEY_PATTERNS = ['a/*', 'a/b/*', 'a*', 'c/*', 'a/', '*'];
const CALLS = [
  'save',
  'save*',
  'saved',
  'claim',
  'who',
  'who*',
  'touch',
  'tasks',
  'tasks/a',
  'tasks/a*',
  'tasks/*',
  '*',
];
const GRANTS = [
  ...CALLS.map((name) => `call:${name}`),
  ...['ann', 'ann*', '*'].map((name) => `user:${name}`),
  ...KEY_PATTERNS.flatMap((pattern) => [`read:${pattern}`, `write:${pattern}`, `lock:${pattern}`]),
  'job:mail',
  'job:mail*',
  'sql:read',
  'sql:*',
];
const ADMIN_LEVELS = ['status', 'read', '*'] as const;
export type AdminLevel = (typeof ADMIN_LEVELS)[number];
const READING_GRANTS = /^(read:|user:|sql:read$|admin:(status|read)$)/;
/** The share of the callers, in thousandths, that have `admin:read` and can change nothing. Independent draws would seldom give one. */
const BACKUP_READERS_PER_MILLE = 100;

export class CallerModel {
  /** Null for a holder of the secret, which has all rights. */
  readonly name: string | null;
  readonly grants: readonly string[];

  constructor(name: string | null, grants: readonly string[]) {
    this.name = name;
    this.grants = grants;
  }

  static draw(name: string, random: SimulatedRandom): CallerModel {
    const perMille = pick(random, [30, 100, 200, 350]);
    const grants = [
      ...GRANTS.filter(() => random.chance(perMille)),
      ...ADMIN_LEVELS.filter(() => random.chance(120)).map((level) => `admin:${level}`),
    ];
    if (!random.chance(BACKUP_READERS_PER_MILLE)) return new CallerModel(name, grants);
    return new CallerModel(name, [
      ...new Set(['admin:read', ...grants.filter((grant) => READING_GRANTS.test(grant))]),
    ]);
  }

  mayCall(name: string, user: string | null): boolean {
    return this.#has(`call:${name}`) && (user === null || this.#has(`user:${user}`));
  }

  /** @param group - Empty for a worker that takes all tasks. */
  mayWork(queue: string, group: string): boolean {
    return this.#has(`call:${queue}`) || (group !== '' && this.#has(`call:${queue}/${group}`));
  }

  /** A lease of a definition needs a grant for more than the query `who` and the stream `saved`. */
  get mayHoldLease(): boolean {
    return this.name === null || this.grants.some((grant) => /^call:(?!(who|saved)$)/.test(grant));
  }

  hasAdmin(level: AdminLevel): boolean {
    return (
      this.name === null ||
      ADMIN_LEVELS.slice(ADMIN_LEVELS.indexOf(level)).some((one) => this.grants.includes(`admin:${one}`))
    );
  }

  mayRead(key: string): boolean {
    const isRequest = key.startsWith(JOB_REQUEST_PREFIX);
    if ((isRequest || key.startsWith(JOB_KEY_PREFIX)) && this.hasAdmin('status')) return true;
    if (isRequest && this.grants.some((grant) => grant.startsWith('job:'))) return true;
    return this.#has(`read:${key}`) || this.mayWrite(key) || this.hasAdmin('read');
  }

  mayWrite(key: string): boolean {
    if (key.startsWith(JOB_REQUEST_PREFIX) && this.hasAdmin('*')) return true;
    return (
      this.#has(`write:${key}`) ||
      this.#hasJobOf(key, JOB_KEY_PREFIX) ||
      this.#hasJobOf(key, JOB_REQUEST_PREFIX)
    );
  }

  mayLock(name: string): boolean {
    return this.#has(`lock:${name}`) || this.#hasJobOf(name, JOB_LOCK_PREFIX);
  }

  mayObserve(name: string): boolean {
    return this.mayLock(name) || this.hasAdmin(name.startsWith(JOB_LOCK_PREFIX) ? 'status' : 'read');
  }

  mayReadRange(range: Bounds): boolean {
    return this.#hasRange('read', range) || this.mayWriteRange(range) || this.hasAdmin('read');
  }

  mayWriteRange(range: Bounds): boolean {
    return this.#hasRange('write', range);
  }

  mayObserveRange(range: Bounds): boolean {
    return this.#hasRange('lock', range) || this.hasAdmin('read');
  }

  /** A transaction without a key needs some grant in the store. */
  get mayUseStore(): boolean {
    return this.name === null || this.grants.some((grant) => /^(read|write|lock|job|admin):/.test(grant));
  }

  /** Every command needs a session, even one that only reads. */
  get mayUseSessions(): boolean {
    return !this.grants.includes('admin:read') || this.grants.some((grant) => !READING_GRANTS.test(grant));
  }

  get mayHaveLeases(): boolean {
    return this.name === null || this.grants.some((grant) => /^(write:|lock:|job:|admin:\*)/.test(grant));
  }

  mayUseLeaseOf(owner: CallerModel): boolean {
    return this.name === null || this.name === owner.name;
  }

  toString(): string {
    return this.name === null ? 'the holder of the secret' : `${this.name} (${this.grants.join(', ')})`;
  }

  #hasJobOf(name: string, prefix: string): boolean {
    return name.startsWith(prefix) && this.#has(`job:${name.slice(prefix.length)}`);
  }

  /** One grant must cover the whole range. The keys with a prefix end before the text whose last character is the next one. */
  #hasRange(kind: string, [from, to]: Bounds): boolean {
    if (this.name === null || to === `${from}\0`) return this.#has(`${kind}:${from}`);
    return this.grants.some((grant) => {
      if (!grant.startsWith(`${kind}:`) || !grant.endsWith('*')) return false;
      const prefix = grant.slice(kind.length + 1, -1);
      const end = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
      return prefix === '' || (from >= prefix && to !== null && to <= end);
    });
  }

  #has(wanted: string): boolean {
    const covers = (grant: string): boolean =>
      grant.endsWith('*') ? wanted.startsWith(grant.slice(0, -1)) : grant === wanted;
    return this.name === null || this.grants.some(covers);
  }
}
