import type { ClusterId } from '../../raft/identity.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import type { BootstrapMember } from '../../raft/message.ts';
import { MalformedFrame } from '../../transport/errors.ts';
import { HeaderReader } from '../../transport/wire/header-reader.ts';
import { HeaderWriter } from '../../transport/wire/header-writer.ts';
import { readMembers, writeMembers } from '../../transport/wire/membership.ts';
import type { SessionRefusal } from '../sessions/session-outcome.ts';
import type { SessionId } from '../sessions/session-record.ts';
import { type Failure, failureOf, readFailure, writeFailure } from './client-failure.ts';
import { type EventMessage, encodeEventMessage, readEventMessage } from './event-message.ts';
import { encodeNotice, isNotice, type Notice, readNotice } from './notice.ts';

/**
 * A message from a replica to a client. On the wire it is a MessagePack array with fixed positions, followed
 * by the result bytes, if any.
 */
export type ClientAnswer =
  | (TopologyUpdate & { readonly kind: 'news' })
  | EventMessage
  | { readonly kind: 'notice'; readonly notice: Notice }
  /** The outcome of the request with this `id`. */
  | ({
      readonly id: number;
      /**
       * The highest log index that the answer can reflect. The client sends it back with later reads, so that
       * they do not see an earlier state.
       */
      readonly appliedIndex: Index;
    } & RequestOutcome);

/**
 * A replica's view of the leader and the members. The replica sends it when a client connects, and whenever
 * it changes.
 */
export interface TopologyUpdate {
  readonly term: Term;
  /** The leader, or null if the replica knows none. */
  readonly leader: BootstrapMember | null;
  /** The members of the current configuration. Empty until the replica has a configuration. */
  readonly members: readonly BootstrapMember[];
  /**
   * The log index of the configuration that `members` comes from. It lets the client ignore an outdated
   * member list from a lagging replica.
   */
  readonly membersSince: Index;
  /**
   * The cluster id of the replica's group, or null if it has none yet. The id in the
   * handshake cannot replace it: that one belongs to the endpoint, which a host's groups share.
   */
  readonly clusterId: ClusterId | null;
}

export type RequestOutcome =
  | { readonly kind: 'session-opened'; readonly session: SessionId; readonly window: number }
  | { readonly kind: 'session-closed' }
  /**
   * The command was applied, by this request or by an earlier attempt to send it. `payload` is the encoded
   * result or, if `isRefusal` is true, the `CommandRefused` error that the state machine threw.
   */
  | { readonly kind: 'applied'; readonly isRefusal: boolean; readonly payload: Uint8Array }
  /** The session table refused the command, for example because the session has expired. */
  | { readonly kind: 'refused'; readonly reason: SessionRefusal; readonly why: string }
  /** The encoded result of a query. */
  | { readonly kind: 'answered'; readonly payload: Uint8Array }
  /** The query of a `short-read` may be long, so it was not run. */
  | { readonly kind: 'long' }
  /** The subscription has ended, because the events up to `sequence` were discarded. */
  | { readonly kind: 'compacted'; readonly sequence: number }
  | { readonly kind: 'failed'; readonly failure: Failure };

export function failed(error: unknown): RequestOutcome {
  return { kind: 'failed', failure: failureOf(error) };
}

export function encodeClientAnswer(answer: ClientAnswer): Uint8Array {
  if (answer.kind === 'events') return encodeEventMessage(answer);
  if (answer.kind === 'notice') return encodeNotice(answer.notice);
  if (answer.kind !== 'news') return encodeOutcome(answer.id, answer, answer.appliedIndex);
  const writer = new HeaderWriter().checkedText(answer.kind).integer('term', answer.term);
  writeMembers(answer.leader === null ? null : [answer.leader], writer);
  writeMembers(answer.members, writer);
  return writer
    .integer('membersSince', answer.membersSince)
    .hexIdOrNull('clusterId', answer.clusterId)
    .pack();
}

/** Encodes the answer to the request with this `id`. */
export function encodeOutcome(id: number, answer: RequestOutcome, appliedIndex: Index): Uint8Array {
  const writer = new HeaderWriter()
    .checkedText(answer.kind)
    .integer('id', id)
    .integer('appliedIndex', appliedIndex);
  switch (answer.kind) {
    case 'session-opened':
      writer.integer('session', answer.session.index, 1).hexId('salt', answer.session.salt);
      return writer.integer('window', answer.window, 1).pack();
    case 'session-closed':
    case 'long':
      return writer.pack();
    case 'applied':
      return writer.flag(answer.isRefusal).pack([answer.payload]);
    case 'refused':
      return writer.integer('reason', refusals.indexOf(answer.reason)).text(answer.why).pack();
    case 'answered':
      return writer.pack([answer.payload]);
    case 'compacted':
      return writer.integer('sequence', answer.sequence).pack();
    case 'failed':
      return writeFailure(answer.failure, writer).pack();
  }
}

/**
 * Decodes a message from a replica.
 *
 * @throws MalformedFrame, and no other error, if the message is invalid.
 */
export function decodeClientAnswer(message: Uint8Array): ClientAnswer {
  const reader = new HeaderReader(message);
  const count = reader.arrayLength('answer');
  const kind = reader.text('kind');
  if (kind === 'events') return readEventMessage(reader, count, message);
  if (isNotice(kind, count)) return { kind: 'notice', notice: readNotice(reader, message) };
  const answer = kind === 'news' ? readTopologyUpdate(reader) : readOutcome(reader, kind, message);
  if (count !== FIELD_COUNTS[answer.kind])
    throw new MalformedFrame(`an answer of kind ${kind} has the wrong number of fields: ${count}`);
  const rest = 'payload' in answer ? 0 : message.length - reader.position;
  if (rest !== 0) throw new MalformedFrame(`${rest} unexpected bytes follow the answer`);
  return answer;
}

type Reply = Exclude<ClientAnswer, { readonly kind: 'events' | 'notice' }>;

/** The number of fields in each kind of answer, including the kind. */
const FIELD_COUNTS: Readonly<Record<Reply['kind'], number>> = {
  news: 6,
  'session-opened': 6,
  'session-closed': 3,
  applied: 4,
  refused: 5,
  answered: 3,
  long: 3,
  compacted: 4,
  failed: 7,
};

function readTopologyUpdate(reader: HeaderReader): Reply {
  const term = reader.integer('term');
  const leaders = reader.skipNull() ? null : readMembers(reader);
  if (leaders !== null && leaders.length !== 1)
    throw new MalformedFrame(`a topology update lists ${leaders.length} leaders instead of one`);
  const members = readMembers(reader);
  return {
    kind: 'news',
    term,
    leader: leaders?.[0] ?? null,
    members,
    membersSince: reader.integer('membersSince'),
    clusterId: reader.hexIdOrNull('clusterId'),
  };
}

function readOutcome(reader: HeaderReader, kind: string, message: Uint8Array): Reply {
  const id = reader.integer('id');
  const appliedIndex = reader.integer('appliedIndex');
  switch (kind) {
    case 'session-opened': {
      const session = { index: reader.integer('session', 1), salt: reader.hexId('salt') };
      return { kind, id, appliedIndex, session, window: reader.integer('window', 1) };
    }
    case 'session-closed':
    case 'long':
      return { kind, id, appliedIndex };
    case 'applied': {
      const isRefusal = reader.flag('isRefusal');
      return { kind, id, appliedIndex, isRefusal, payload: message.subarray(reader.position) };
    }
    case 'refused': {
      const reason = refusals[reader.integer('reason')];
      if (reason === undefined) throw new MalformedFrame('the answer has an unknown session refusal reason');
      return { kind, id, appliedIndex, reason, why: reader.text('why') };
    }
    case 'answered':
      return { kind, id, appliedIndex, payload: message.subarray(reader.position) };
    case 'compacted':
      return { kind, id, appliedIndex, sequence: reader.integer('sequence') };
    case 'failed':
      return { kind, id, appliedIndex, failure: readFailure(reader) };
    default:
      throw new MalformedFrame(`unknown answer kind ${JSON.stringify(kind)}`);
  }
}

/**
 * On the wire, a session refusal reason is encoded as its index in this list, so an index must never be
 * reassigned.
 */
const refusals: readonly SessionRefusal[] = [
  'session-gone',
  'acknowledged',
  'result-dropped',
  'other-command',
  'beyond-window',
  'malformed',
];
