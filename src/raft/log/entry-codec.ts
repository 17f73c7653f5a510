import type { MemberId } from '../identity.ts';
import type { Configuration, Member, Metadata } from '../membership/configuration.ts';
import type { ConfigurationEntry, Entry, Index, Term } from './entry.ts';
import { payloadEntry } from './payload-entry.ts';

/**
 * Encodes an entry's payload for the wire and the disk. Command and session payloads are returned without
 * copying, a no-op is empty, and a configuration is JSON. The kind, index and term are encoded separately.
 */
export function encodeEntryPayload(entry: Entry): Uint8Array {
  switch (entry.kind) {
    case 'command':
    case 'session':
      return entry.payload;
    case 'noop':
      return emptyPayload;
    case 'configuration':
      return encoder.encode(JSON.stringify(plainConfigurationEntry(entry)));
  }
}

/**
 * Decodes an entry from its payload. A command's payload is a view of `bytes`, not a copy.
 *
 * @throws MalformedEntry if `bytes` is not a valid entry of this kind; its `reason` gives the cause.
 */
export function decodeEntryPayload(kind: Entry['kind'], index: Index, term: Term, bytes: Uint8Array): Entry {
  if (!Number.isSafeInteger(index) || index < 1)
    throw new MalformedEntry(`index ${index} is not a positive integer`);
  if (!Number.isSafeInteger(term) || term < 1)
    throw new MalformedEntry(`term ${term} is not a positive integer`);
  switch (kind) {
    case 'command':
    case 'session':
      return payloadEntry(kind, index, term, bytes);
    case 'noop':
      if (bytes.length > 0)
        throw new MalformedEntry(`a no-op must be empty, but has ${bytes.length} bytes of payload`);
      return { kind, index, term };
    case 'configuration':
      return { kind, index, term, ...parseConfiguration(bytes) };
  }
}

/** Thrown when bytes cannot be decoded as a log entry. */
export class MalformedEntry extends Error {
  readonly code = 'KONTIKI_MALFORMED_ENTRY';
  readonly reason: string;
  constructor(reason: string, options?: { cause?: unknown }) {
    super(`malformed entry: ${reason}`, options);
    this.name = 'MalformedEntry';
    this.reason = reason;
  }
}

/**
 * Validates a configuration that was parsed from JSON, and returns a copy of it.
 *
 * @throws MalformedEntry if the value is not a valid configuration.
 */
export function parseConfigurationValue(value: unknown, where: string): Configuration {
  const fields = recordOf(value, where, ['id', 'voters', 'outgoing', 'learners', 'retired']);
  return {
    id: stringOf(fields.id, `${where}.id`, configurationId),
    voters: parseMembers(fields.voters, `${where}.voters`),
    outgoing: parseMembers(fields.outgoing, `${where}.outgoing`),
    learners: parseMembers(fields.learners, `${where}.learners`),
    retired: listOf(fields.retired, `${where}.retired`, parseMemberId),
  };
}

/**
 * Copies the configuration with its keys in a fixed order, so that equal configurations encode to equal
 * bytes.
 */
export function plainConfiguration(configuration: Configuration): Configuration {
  return {
    id: configuration.id,
    voters: configuration.voters.map(plainMember),
    outgoing: configuration.outgoing.map(plainMember),
    learners: configuration.learners.map(plainMember),
    retired: configuration.retired.map(({ id, incarnation }) => ({ id, incarnation })),
  };
}

const plainConfigurationEntry = (entry: ConfigurationEntry) => ({
  clusterId: entry.clusterId,
  configuration: plainConfiguration(entry.configuration),
});

const plainMember = (member: Member): Member => ({
  id: member.id,
  incarnation: member.incarnation,
  address: member.address,
  ...(member.metadata === undefined ? {} : { metadata: plainMetadata(member.metadata) }),
});

function plainMetadata(metadata: Metadata): Metadata {
  return Object.fromEntries(Object.entries(metadata).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function parseConfiguration(bytes: Uint8Array): Pick<ConfigurationEntry, 'clusterId' | 'configuration'> {
  const fields = recordOf(parseJson(bytes), 'configuration entry', ['clusterId', 'configuration']);
  return {
    clusterId: stringOf(fields.clusterId, 'clusterId', hexId),
    configuration: parseConfigurationValue(fields.configuration, 'configuration'),
  };
}

function parseJson(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(decoder.decode(bytes));
  } catch (cause) {
    throw new MalformedEntry('the configuration is not valid UTF-8 JSON', { cause });
  }
}

function parseMembers(value: unknown, where: string): Member[] {
  return listOf(value, where, parseMember);
}

function parseMember(value: unknown, where: string): Member {
  const fields = recordOf(value, where, ['id', 'incarnation', 'address', 'metadata']);
  const { id, incarnation } = parseMemberId({ id: fields.id, incarnation: fields.incarnation }, where);
  const address = stringOf(fields.address, `${where}.address`, anyString);
  return {
    id,
    incarnation,
    address,
    ...(fields.metadata === undefined
      ? {}
      : { metadata: parseMetadata(fields.metadata, `${where}.metadata`) }),
  };
}

function parseMemberId(value: unknown, where: string): MemberId {
  const fields = recordOf(value, where, ['id', 'incarnation']);
  return {
    id: stringOf(fields.id, `${where}.id`, name),
    incarnation: stringOf(fields.incarnation, `${where}.incarnation`, hexId),
  };
}

function parseMetadata(value: unknown, where: string): Metadata {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new MalformedEntry(`${where} is not an object`);
  }
  return Object.fromEntries(
    Object.entries(value).map(([key, text]) => [key, stringOf(text, `${where}.${key}`, anyString)]),
  );
}

function listOf<T>(value: unknown, where: string, parse: (value: unknown, where: string) => T): T[] {
  if (!Array.isArray(value)) throw new MalformedEntry(`${where} is not a list`);
  return value.map((item: unknown, at) => parse(item, `${where}[${at}]`));
}

function recordOf<Key extends string>(
  value: unknown,
  where: string,
  keys: readonly Key[],
): Record<Key, unknown> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new MalformedEntry(`${where} is not an object`);
  }
  // Refuse unknown keys. Ignoring them would silently lose information that this version does not understand.
  const unknown = Object.keys(value).filter((key) => !(keys as readonly string[]).includes(key));
  if (unknown.length > 0) throw new MalformedEntry(`${where} has unknown keys: ${unknown.join(', ')}`);
  return value as Record<Key, unknown>;
}

function stringOf(value: unknown, where: string, pattern: RegExp): string {
  if (typeof value !== 'string' || !pattern.test(value)) {
    // Do not stringify objects: a deeply nested one would overflow the stack.
    const found = typeof value === 'object' && value !== null ? 'an object' : JSON.stringify(value);
    throw new MalformedEntry(`${where} is ${found ?? 'missing'}`);
  }
  return value;
}

const emptyPayload = new Uint8Array(0);
const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true });
const hexId = /^[0-9a-f]{16}$/;
const name = /^[A-Za-z0-9._-]{1,64}$/;
const configurationId = /^\d{1,16}\.\d{1,16}$/;
const anyString = /^/;
