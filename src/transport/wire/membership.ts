import type { Metadata } from '../../raft/membership/configuration.ts';
import type {
  BootstrapAnswer,
  BootstrapMember,
  BootstrapQuery,
  JoinAnswer,
  JoinOutcome,
  JoinRequest,
} from '../../raft/message.ts';
import { MalformedFrame } from '../errors.ts';
import type { HeaderReader } from './header-reader.ts';
import { type HeaderWriter, namePattern } from './header-writer.ts';

/**
 * Encodes the messages that replicas exchange before they are members of one cluster: bootstrap and join. A
 * list is a flat array with two strings per item. Metadata is sorted by key, so that equal metadata has equal
 * bytes.
 */

/** The maximum number of members that a bootstrap or join message can list. No cluster is larger. */
export const bootstrapMembersMax = 64;
export const metadataKeysMax = 32;
/** The maximum length, in characters, of an address or of a metadata key or value. */
export const memberTextMax = 255;

/**
 * Writes the fields of a bootstrap or join message. The caller has already written the message kind.
 *
 * @throws MalformedFrame if a field violates the format.
 */
export function writeMembershipMessage(
  message: JoinRequest | JoinAnswer | BootstrapQuery | BootstrapAnswer,
  writer: HeaderWriter,
): void {
  switch (message.kind) {
    case 'JoinRequest':
      checkAddress(message.address);
      writer.checkedText(message.address);
      writeMetadata(message.metadata, writer);
      writer.integer('lastLogIndex', message.lastLogIndex);
      return;
    case 'JoinAnswer':
      writer.integer('answer', outcomes.indexOf(message.answer)).integer('boot', message.boot, 1);
      writeMembers(message.leader === null ? null : [message.leader], writer);
      return;
    case 'BootstrapQuery':
      writeMembers(message.members, writer);
      return;
    case 'BootstrapAnswer':
      writer.flag(message.empty);
      writeMembers(message.otherMembers, writer);
      return;
  }
}

export function readJoinRequest(reader: HeaderReader): JoinRequest {
  return {
    kind: 'JoinRequest',
    address: readAddress(reader),
    metadata: readMetadata(reader),
    lastLogIndex: reader.integer('lastLogIndex'),
  };
}

export function readJoinAnswer(reader: HeaderReader): JoinAnswer {
  const code = reader.integer('answer');
  const answer = outcomes[code];
  if (answer === undefined) throw new MalformedFrame(`unknown outcome ${code} in a JoinAnswer`);
  const boot = reader.integer('boot', 1);
  const leaders = reader.skipNull() ? null : readMembers(reader);
  if (leaders !== null && leaders.length !== 1)
    throw new MalformedFrame(`a JoinAnswer names ${leaders.length} leaders, expected 1`);
  return { kind: 'JoinAnswer', answer, boot, leader: leaders?.[0] ?? null };
}

export function readBootstrapQuery(reader: HeaderReader): BootstrapQuery {
  return { kind: 'BootstrapQuery', members: readMembers(reader) };
}

export function readBootstrapAnswer(reader: HeaderReader): BootstrapAnswer {
  const empty = reader.flag('empty');
  return { kind: 'BootstrapAnswer', empty, otherMembers: reader.skipNull() ? null : readMembers(reader) };
}

/**
 * The outcome of a request to join the cluster is encoded as its index in this array. An index must never be
 * reassigned.
 */
const outcomes: readonly JoinOutcome[] = [
  'ask-leader',
  'listed',
  'replacing',
  'waiting-for-operator',
  'waiting-for-change',
  'member-is-alive',
  'retired',
  'boot-went-back',
  'other-cluster',
];

export function writeMembers(members: readonly BootstrapMember[] | null, writer: HeaderWriter): void {
  if (members === null) {
    writer.nullValue();
    return;
  }
  checkCount(2 * members.length, 2 * bootstrapMembersMax, 'members');
  for (const { id, address } of members) {
    if (!namePattern.test(id))
      throw new MalformedFrame(`member id ${JSON.stringify(id)} is not a valid name`);
    checkAddress(address);
  }
  writer.texts(members.flatMap(({ id, address }) => [id, address]));
}

export function readMembers(reader: HeaderReader): BootstrapMember[] {
  const stringCount = reader.arrayLength('members');
  checkCount(stringCount, 2 * bootstrapMembersMax, 'members');
  const members: BootstrapMember[] = [];
  for (let i = 0; i < stringCount; i += 2) {
    members.push({ id: reader.name('member id'), address: readAddress(reader) });
  }
  return members;
}

function readAddress(reader: HeaderReader): string {
  const address = reader.text('address');
  checkAddress(address);
  return address;
}

function checkAddress(address: string): void {
  if (!addressPattern.test(address)) {
    throw new MalformedFrame(
      `the address ${JSON.stringify(address)} is not 1 to ${memberTextMax} characters of printable ASCII`,
    );
  }
}

function writeMetadata(metadata: Metadata, writer: HeaderWriter): void {
  const pairs = Object.entries(metadata).sort(([a], [b]) => (a < b ? -1 : 1));
  checkCount(2 * pairs.length, 2 * metadataKeysMax, 'metadata');
  for (const text of pairs.flat()) checkMetadataText(text);
  writer.texts(pairs.flat());
}

function readMetadata(reader: HeaderReader): Metadata {
  const stringCount = reader.arrayLength('metadata');
  checkCount(stringCount, 2 * metadataKeysMax, 'metadata');
  const pairs: [string, string][] = [];
  let last: string | null = null;
  for (let i = 0; i < stringCount; i += 2) {
    const key = reader.unicode('metadata key');
    const value = reader.unicode('metadata value');
    checkMetadataText(key);
    checkMetadataText(value);
    if (last !== null && key <= last)
      throw new MalformedFrame('metadata keys are not in strictly ascending order');
    pairs.push([key, value]);
    last = key;
  }
  return Object.fromEntries(pairs);
}

function checkMetadataText(text: string): void {
  if (text.length > memberTextMax) {
    throw new MalformedFrame(
      `a metadata string of ${text.length} characters exceeds the limit of ${memberTextMax}`,
    );
  }
  if (loneSurrogate.test(text)) throw new MalformedFrame('a metadata string contains a lone surrogate');
}

function checkCount(stringCount: number, max: number, label: string): void {
  if (stringCount % 2 !== 0)
    throw new MalformedFrame(`the ${label} list has ${stringCount} strings, which is not a multiple of 2`);
  if (stringCount > max)
    throw new MalformedFrame(`the ${label} list has ${stringCount / 2} items, but the limit is ${max / 2}`);
}

const addressPattern = /^[ -~]{1,255}$/;
const loneSurrogate = /\p{Surrogate}/u;
