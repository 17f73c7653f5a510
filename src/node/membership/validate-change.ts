import { isDeepStrictEqual } from 'node:util';
import { isId } from '../../common/option-checks.ts';
import type { RequestedChange } from '../../common/requests/membership.ts';
import { formatValue, isOptions, unknownOptions } from '../../raft/option-validation.ts';

const INCARNATION = /^[0-9a-f]{16}$/;

/** All fields of a membership change. The type makes an omission a compile error. */
const KNOWN_FIELDS: Readonly<Record<keyof RequestedChange, true>> = {
  add: true,
  remove: true,
  replace: true,
  promote: true,
  demote: true,
  update: true,
};

/** Returns why an address is invalid for the transport, or null if it is valid. */
type AddressValidator = (address: string) => string | null;

/**
 * Validates a membership change, and returns one message per problem. A change often arrives as JSON from an
 * operator, and a value that a log entry cannot represent would stop every replica that reads the entry.
 */
export function validateChange(change: unknown, validateAddress: AddressValidator): string[] {
  const validateMember = (member: unknown, at: string): string[] => [
    ...validateMemberFields(member, at),
    ...validateMemberAddress(member, at, validateAddress),
  ];
  if (!isOptions(change))
    return [`expected an object such as { add: [{ id: 'n4' }] }, found ${formatValue(change)}`];
  return [
    ...unknownOptions(change, Object.keys(KNOWN_FIELDS)),
    ...validateEach(change, 'add', (member, at) => [
      ...validateMember(member, at),
      ...validateOptionalField(member, at, 'role'),
    ]),
    ...validateEach(change, 'replace', (replaced, at) => [
      ...validateId(replaced, at),
      ...findMisspelledFields(replaced, at, ['id', 'by']),
      ...(isOptions(replaced) && replaced.by !== undefined ? validateMember(replaced.by, `${at}.by`) : []),
    ]),
    ...validateEach(change, 'update', validateMember),
    ...['promote', 'demote', 'remove'].flatMap((name) =>
      validateEach(change, name, (named, at) =>
        validateId(typeof named === 'string' ? { id: named } : named, at),
      ),
    ),
  ];
}

type Change = Readonly<Record<string, unknown>>;

function validateEach(
  change: Change,
  name: string,
  validateItem: (item: unknown, at: string) => string[],
): string[] {
  const items = change[name];
  if (items === undefined) return [];
  if (!Array.isArray(items)) return [`${name}: expected a list, found ${formatValue(items)}`];
  return items.flatMap((item: unknown, position) => validateItem(item, `${name}[${position}]`));
}

function validateMemberFields(member: unknown, at: string): string[] {
  return [
    ...validateId(member, at),
    ...findMisspelledFields(member, at, MEMBER_FIELDS),
    ...validateOptionalField(member, at, 'incarnation'),
    ...validateOptionalField(member, at, 'address'),
    ...validateOptionalField(member, at, 'metadata'),
  ];
}

/** For each optional field of a member, its check and a description of the valid values. */
const OPTIONAL_FIELDS = {
  incarnation: [(value: unknown) => matches(value, INCARNATION), '16 hex digits'],
  address: [(value: unknown) => matches(value, /./), "the address of the member's transport"],
  metadata: [isMetadata, 'an object of strings'],
  role: [(value: unknown) => value === 'voter' || value === 'learner', 'voter or learner'],
} as const;

function isMetadata(value: unknown): boolean {
  return isOptions(value) && Object.values(value).every((text) => typeof text === 'string');
}

const MEMBER_FIELDS = ['id', 'incarnation', 'address', 'metadata', 'role'];

/**
 * Reports unknown fields of an item in a membership change that are probably typos. Other unknown fields are
 * allowed, because member objects often come from `status()` or an inventory. A field is reported if its name
 * is close to that of a known field, or if it holds a member in a `replace` item that lacks `by`.
 */
function findMisspelledFields(item: unknown, at: string, known: readonly string[]): string[] {
  if (!isOptions(item)) return [];
  const missing = known.filter((name) => item[name] === undefined);
  return Object.entries(item)
    .filter(([name]) => !known.includes(name))
    .filter(([name, value]) => {
      if (missing.includes('by') && isOptions(value) && 'id' in value && name !== 'metadata') return true;
      if (typeof value !== 'string' && !isOptions(value)) return false;
      return missing.some((other) => isTypoOf(name, other)) || isMisspelledOverride(item, name);
    })
    .map(([name]) => `${at}.${name}: unknown field; valid fields are ${known.join(', ')}`);
}

/**
 * Whether `name` looks like a misspelled attempt to override the item's `address` or `metadata`, as in `{
 * ...member, adress }`. A name such as `address2` is an extra field, not a typo.
 */
function isMisspelledOverride(item: Change, name: string): boolean {
  return ['address', 'metadata'].some(
    (field) =>
      item[field] !== undefined &&
      isTypoOf(name, field) &&
      !name.startsWith(field) &&
      !isDeepStrictEqual(item[name], item[field]),
  );
}

/**
 * Returns whether two names are equal apart from case and one inserted, deleted, replaced or transposed
 * letter. Names shorter than four letters may differ only in case.
 */
function isTypoOf(name: string, other: string): boolean {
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
function validateMemberAddress(member: unknown, at: string, validateAddress: AddressValidator): string[] {
  const address = isOptions(member) ? member.address : undefined;
  const problem = typeof address === 'string' && address !== '' ? validateAddress(address) : null;
  return problem === null ? [] : [`${at}.address: ${problem}`];
}

function validateId(named: unknown, at: string): string[] {
  if (!isOptions(named)) return [`${at}: expected an object with an id, found ${formatValue(named)}`];
  return isId(named.id) ? [] : [`${at}.id: ${formatValue(named.id)} is not a valid id`];
}

/** Validates a field of a member, unless the field is omitted. */
function validateOptionalField(member: unknown, at: string, name: keyof typeof OPTIONAL_FIELDS): string[] {
  const [isValid, expected] = OPTIONAL_FIELDS[name];
  const value = isOptions(member) ? member[name] : undefined;
  return value === undefined || isValid(value)
    ? []
    : [`${at}.${name}: expected ${expected}, found ${formatValue(value)}`];
}

const matches = (value: unknown, pattern: RegExp): boolean =>
  typeof value === 'string' && pattern.test(value);
