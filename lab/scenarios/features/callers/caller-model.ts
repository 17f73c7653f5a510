// A naive model of grants (docs/reference/credentials.md). It shares no code with the product's rules, so that it can contradict them.

import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { pick } from '../../generators/families.ts';

/** Some names begin with others, so that an exact grant differs from a prefix. One user has the name of a caller. */
export const USERS = ['ann', 'anna', 'caller1'];
export const AREAS = ['a/', 'a/b/', 'ab/', 'c/'];

const KEY_PATTERNS = ['a/*', 'a/b/*', 'a*', 'c/*', 'a/', '*'];
const GRANTS = [
  ...['save', 'save*', 'saved', 'claim', 'who', 'who*', '*'].map((name) => `call:${name}`),
  ...['ann', 'ann*', '*'].map((name) => `user:${name}`),
  ...KEY_PATTERNS.flatMap((pattern) => [`read:${pattern}`, `write:${pattern}`]),
  'lock:door',
  'sql:*',
  'admin:read',
];
const READING_GRANTS = /^(read:|user:|admin:read$)/;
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
    const perMille = pick(random, [100, 200, 350]);
    const grants = GRANTS.filter(() => random.chance(perMille));
    if (!random.chance(BACKUP_READERS_PER_MILLE)) return new CallerModel(name, grants);
    return new CallerModel(name, [
      ...new Set(['admin:read', ...grants.filter((grant) => READING_GRANTS.test(grant))]),
    ]);
  }

  mayCall(name: string, user: string | null): boolean {
    return this.#has(`call:${name}`) && (user === null || this.#has(`user:${user}`));
  }

  /** A range with a prefix is allowed just if the key `prefix*` is, because no grant has a `*` before its end. */
  mayRead(key: string): boolean {
    return this.#has(`read:${key}`) || this.mayWrite(key) || this.#has('admin:read');
  }

  mayWrite(key: string): boolean {
    return this.#has(`write:${key}`);
  }

  /** Every command needs a session, even one that only reads. */
  get mayUseSessions(): boolean {
    return !this.grants.includes('admin:read') || this.grants.some((grant) => !READING_GRANTS.test(grant));
  }

  get mayHaveLeases(): boolean {
    return this.name === null || this.grants.some((grant) => /^(write|lock):/.test(grant));
  }

  mayUseLeaseOf(owner: CallerModel): boolean {
    return this.name === null || this.name === owner.name;
  }

  toString(): string {
    return this.name === null ? 'the holder of the secret' : `${this.name} (${this.grants.join(', ')})`;
  }

  #has(wanted: string): boolean {
    const covers = (grant: string): boolean =>
      grant.endsWith('*') ? wanted.startsWith(grant.slice(0, -1)) : grant === wanted;
    return this.name === null || this.grants.some(covers);
  }
}
