import { isDeepStrictEqual } from 'node:util';
import { isOptions, shown, unknownOptions } from '../../raft/option-mistakes.ts';
import type { RequestedChange } from './requested-change.ts';

const ID = /^[A-Za-z0-9._-]{1,64}$/;
const INCARNATION = /^[0-9a-f]{16}$/;

/** All fields of a membership change. The type makes an omission a compile error. */
const KNOWN: Readonly<Record<keyof RequestedChange, true>> = {
  add: true,
  remove: true,
  replace: true,
  promote: true,
  demote: true,
  update: true,
};

/** Returns why an address is invalid for the transport, or null if it is valid. */
type AddressMistake = (address: string) => string | null;

/**
 * Validates a membership change, and returns one message per problem. A change often arrives as JSON from an
 * operator, and a value that a log entry cannot represent would stop every replica that reads the entry.
 */
export function changeMistakes(change: unknown, addressMistake: AddressMistake): string[] {
  const memberMistakes = (member: unknown, at: string): string[] => [
    ...fieldsMistakes(member, at),
    ...unreachable(member, at, addressMistake),
  ];
  if (!isOptions(change))
    return [`expected an object such as { add: [{ id: 'n4' }] }, found ${shown(change)}`];
  return [
    ...unknownOptions(change, Object.keys(KNOWN)),
    ...each(change, 'add', (member, at) => [
      ...memberMistakes(member, at),
      ...fieldMistakes(
        member,
        at,
        'role',
        (role) => role === 'voter' || role === 'learner',
        'voter or learner',
      ),
    ]),
    ...each(change, 'replace', (replaced, at) => [
      ...idMistakes(replaced, at),
      ...misspelled(replaced, at, ['id', 'by']),
      ...(isOptions(replaced) && replaced.by !== undefined ? memberMistakes(replaced.by, `${at}.by`) : []),
    ]),
    ...each(change, 'update', memberMistakes),
    ...['promote', 'demote', 'remove'].flatMap((name) =>
      each(change, name, (named, at) => idMistakes(typeof named === 'string' ? { id: named } : named, at)),
    ),
  ];
}

type Change = Readonly<Record<string, unknown>>;

function each(change: Change, name: string, mistakesOf: (item: unknown, at: string) => string[]): string[] {
  const items = change[name];
  if (items === undefined) return [];
  if (!Array.isArray(items)) return [`${name}: expected a list, found ${shown(items)}`];
  return items.flatMap((item: unknown, position) => mistakesOf(item, `${name}[${position}]`));
}

function fieldsMistakes(member: unknown, at: string): string[] {
  return [
    ...idMistakes(member, at),
    ...misspelled(member, at, MEMBER_FIELDS),
    ...fieldMistakes(member, at, 'incarnation', (value) => matches(value, INCARNATION), '16 hex digits'),
    ...fieldMistakes(
      member,
      at,
      'address',
      (value) => matches(value, /./),
      "the address of the member's transport",
    ),
    ...fieldMistakes(
      member,
      at,
      'metadata',
      (value) => isOptions(value) && Object.values(value).every((text) => typeof text === 'string'),
      'an object of strings',
    ),
  ];
}

const MEMBER_FIELDS = ['id', 'incarnation', 'address', 'metadata', 'role'];

/**
 * Reports unknown fields that are probably typos. Other unknown fields are allowed, because member objects
 * often come from `status()` or an inventory. A field is reported if its name is close to that of a known
 * field, or if it holds a member while `by` is missing.
 */
function misspelled(item: unknown, at: string, known: readonly string[]): string[] {
  if (!isOptions(item)) return [];
  const missing = known.filter((name) => item[name] === undefined);
  return Object.entries(item)
    .filter(([name]) => !known.includes(name))
    .filter(([name, value]) => {
      if (missing.includes('by') && isOptions(value) && 'id' in value && name !== 'metadata') return true;
      if (typeof value !== 'string' && !isOptions(value)) return false;
      return missing.some((other) => isNearly(name, other)) || wasToOverride(item, name);
    })
    .map(([name]) => `${at}.${name}: unknown field; valid fields are ${known.join(', ')}`);
}

/**
 * Detects a misspelled override, as in `{ ...member, adress }`. A name such as `address2` is an extra field,
 * not a typo.
 */
function wasToOverride(item: Change, name: string): boolean {
  return ['address', 'metadata'].some(
    (field) =>
      item[field] !== undefined &&
      isNearly(name, field) &&
      !name.startsWith(field) &&
      !isDeepStrictEqual(item[name], item[field]),
  );
}

/**
 * Returns whether two names are equal apart from case and one inserted, deleted, replaced or transposed
 * letter. Names shorter than four letters may differ only in case.
 */
function isNearly(name: string, other: string): boolean {
  const [one, two] = [name.toLowerCase(), other.toLowerCase()];
  const longest = Math.max(one.length, two.length);
  if (longest < 4) return one === two;
  let same = 0;
  while (same < longest && one[same] === two[same]) same += 1;
  const [restOfOne, restOfTwo] = [one.slice(same), two.slice(same)];
  return (
    restOfOne === restOfTwo.charAt(1) + restOfTwo.charAt(0) + restOfTwo.slice(2) ||
    restOfOne.slice(1) === restOfTwo ||
    restOfOne === restOfTwo.slice(1) ||
    restOfOne.slice(1) === restOfTwo.slice(1)
  );
}

/**
 * Validates the member's address with the transport. Once committed, an invalid address would be used by
 * every replica.
 */
function unreachable(member: unknown, at: string, addressMistake: AddressMistake): string[] {
  const address = isOptions(member) ? member.address : undefined;
  const mistake = typeof address === 'string' && address !== '' ? addressMistake(address) : null;
  return mistake === null ? [] : [`${at}.address: ${mistake}`];
}

function idMistakes(named: unknown, at: string): string[] {
  if (!isOptions(named)) return [`${at}: expected an object with an id, found ${shown(named)}`];
  return matches(named.id, ID) ? [] : [`${at}.id: ${shown(named.id)} is not a valid id`];
}

/** Validates a field of a member, unless the field is omitted. */
function fieldMistakes(
  member: unknown,
  at: string,
  name: string,
  isRight: (value: unknown) => boolean,
  expected: string,
): string[] {
  const value = isOptions(member) ? member[name] : undefined;
  return value === undefined || isRight(value)
    ? []
    : [`${at}.${name}: expected ${expected}, found ${shown(value)}`];
}

const matches = (value: unknown, pattern: RegExp): boolean =>
  typeof value === 'string' && pattern.test(value);
