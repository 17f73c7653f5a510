import type { Index, Term } from '../../raft/log/entry.ts';
import type { BootstrapMember } from '../../raft/message.ts';
import { MalformedFrame } from '../../transport/errors.ts';
import { HeaderReader } from '../../transport/header-reader.ts';
import { HeaderWriter } from '../../transport/header-writer.ts';
import { readMembers, writeMembers } from '../../transport/wire-membership.ts';
import type { SessionId } from '../sessions/session-record.ts';
import type { SessionRefusal } from '../sessions/session-table.ts';
import { type Failure, failureOf, readFailure, writeFailure } from './client-failure.ts';

/** What a replica tells a client, as one message: a msgpack array of fixed positions, and behind it a result if there is one. */
export type ClientAnswer =
  | (ClusterNews & { readonly kind: 'news' })
  /** What became of a request; `id` is that of the request. */
  | ({ readonly id: number } & RequestOutcome);

/** Whom to ask, as far as this replica knows. Told first of all, and whenever it changes. */
export interface ClusterNews {
  readonly term: Term;
  /** null while none is known. */
  readonly leader: BootstrapMember | null;
  /** Of the configuration in force; empty until there is one. */
  readonly members: readonly BootstrapMember[];
  /** The entry that brought it: a replica that lags behind may name members of long ago. */
  readonly membersSince: Index;
}

export type RequestOutcome =
  | { readonly kind: 'session-opened'; readonly session: SessionId; readonly window: number }
  | { readonly kind: 'session-closed' }
  /** The command was applied, now or before; this is what is kept of its result, or of the state machine's refusal. */
  | { readonly kind: 'applied'; readonly isRefusal: boolean; readonly payload: Uint8Array }
  /** The session does not let the command through. */
  | { readonly kind: 'refused'; readonly reason: SessionRefusal; readonly why: string }
  /** What the state machine answered to a query. */
  | { readonly kind: 'answered'; readonly payload: Uint8Array }
  | { readonly kind: 'failed'; readonly failure: Failure };

export function failed(error: unknown): RequestOutcome {
  return { kind: 'failed', failure: failureOf(error) };
}

export function encodeClientAnswer(answer: ClientAnswer): Uint8Array {
  if (answer.kind !== 'news') return encodeOutcome(answer.id, answer);
  const writer = new HeaderWriter().checkedText(answer.kind).integer('term', answer.term);
  writeMembers(answer.leader === null ? null : [answer.leader], writer);
  writeMembers(answer.members, writer);
  return writer.integer('membersSince', answer.membersSince).pack();
}

/** The answer to the request `id`. */
export function encodeOutcome(id: number, answer: RequestOutcome): Uint8Array {
  const writer = new HeaderWriter().checkedText(answer.kind).integer('id', id);
  switch (answer.kind) {
    case 'session-opened':
      writer.integer('session', answer.session.index, 1).hexId('salt', answer.session.salt);
      return writer.integer('window', answer.window, 1).pack();
    case 'session-closed':
      return writer.pack();
    case 'applied':
      return writer.flag(answer.isRefusal).pack([answer.payload]);
    case 'refused':
      return writer.integer('reason', refusals.indexOf(answer.reason)).text(answer.why).pack();
    case 'answered':
      return writer.pack([answer.payload]);
    case 'failed':
      return writeFailure(answer.failure, writer).pack();
  }
}

/** @throws MalformedFrame, and nothing else, when it is no answer. */
export function decodeClientAnswer(message: Uint8Array): ClientAnswer {
  const reader = new HeaderReader(message);
  const count = reader.arrayLength('answer');
  const kind = reader.text('kind');
  const answer = kind === 'news' ? readNews(reader) : readOutcome(reader, kind, message);
  if (count !== VALUES[answer.kind]) throw new MalformedFrame(`an answer ${kind} of ${count} values`);
  const rest = 'payload' in answer ? 0 : message.length - reader.position;
  if (rest !== 0) throw new MalformedFrame(`${rest} bytes after an answer`);
  return answer;
}

/** Of each kind, the kind itself included. */
const VALUES: Readonly<Record<ClientAnswer['kind'], number>> = {
  news: 5,
  'session-opened': 5,
  'session-closed': 2,
  applied: 3,
  refused: 4,
  answered: 2,
  failed: 6,
};

function readNews(reader: HeaderReader): ClientAnswer {
  const term = reader.integer('term');
  const leaders = reader.nothing() ? null : readMembers(reader);
  if (leaders !== null && leaders.length !== 1) throw new MalformedFrame(`${leaders.length} leaders`);
  const members = readMembers(reader);
  return {
    kind: 'news',
    term,
    leader: leaders?.[0] ?? null,
    members,
    membersSince: reader.integer('membersSince'),
  };
}

function readOutcome(reader: HeaderReader, kind: string, message: Uint8Array): ClientAnswer {
  const id = reader.integer('id');
  switch (kind) {
    case 'session-opened': {
      const session = { index: reader.integer('session', 1), salt: reader.hexId('salt') };
      return { kind, id, session, window: reader.integer('window', 1) };
    }
    case 'session-closed':
      return { kind, id };
    case 'applied': {
      const isRefusal = reader.flag('isRefusal');
      return { kind, id, isRefusal, payload: message.subarray(reader.position) };
    }
    case 'refused': {
      const reason = refusals[reader.integer('reason')];
      if (reason === undefined) throw new MalformedFrame('an unknown refusal');
      return { kind, id, reason, why: reader.text('why') };
    }
    case 'answered':
      return { kind, id, payload: message.subarray(reader.position) };
    case 'failed':
      return { kind, id, failure: readFailure(reader) };
    default:
      throw new MalformedFrame(`unknown answer ${JSON.stringify(kind)}`);
  }
}

/** Written as its place here, which is never given to another. */
const refusals: readonly SessionRefusal[] = [
  'session-gone',
  'acknowledged',
  'result-dropped',
  'other-command',
  'beyond-window',
  'malformed',
];
