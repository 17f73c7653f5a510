import { foreignMsgpackCodec, userCodec } from '../command-codec.ts';
import type { RaftNodeOptions } from '../options.ts';
import type { Caller } from '../requests/caller.ts';
import type { ReadOptions } from '../requests/read-options.ts';
import type { ProposeOptions, RequestOptions } from '../requests/request.ts';
import type { SessionOptions } from '../sessions/node-sessions.ts';
import type { Unstamped } from '../sessions/session-record.ts';
import type { SessionOutcome } from '../sessions/session-table.ts';
import type { SessionToken } from '../sessions/session-token.ts';
import { isPackedBytes } from '../value-packer.ts';

/** A node as its clients use it: as its own callers do, with bytes in place of values. */
export interface ServingNode {
  /** Rejects as `RaftNode.session` does. */
  openSession(options: ProposeOptions): Promise<SessionToken>;
  /** What a client sent, as the command that this node would log. @throws when the codec does not read or take it. */
  admit(command: Uint8Array): Uint8Array;
  /** One attempt at an entry of a session. Fails as `RaftNode.propose` does. */
  propose(record: Unstamped, options: RequestOptions, caller: Caller<SessionOutcome>): void;
  /** What came of an attempt, unless that is the answer to another command. */
  checked(record: Unstamped, outcome: SessionOutcome): SessionOutcome | Promise<SessionOutcome>;
  /** Rejects as `RaftNode.read` does. @throws when the codec does not read the query. */
  read(query: Uint8Array, options: ReadOptions): Promise<unknown>;
  /** Of what `read` gave. @throws when the codec does not take it. */
  encodeAnswer(answer: unknown): Uint8Array;
}

/** What is used of a node and its parts. */
export interface ServingParts<Command, Query, Answer> extends Pick<ServingNode, 'checked'> {
  session(options: SessionOptions): Promise<{ readonly token: SessionToken }>;
  read(query: Query, options: ReadOptions): Promise<Answer>;
  /** @throws ProposalDropped, ValueRefused */
  encode(command: Command): Uint8Array;
  /** An encoded command as it is. @throws ProposalDropped */
  fitting(payload: Uint8Array): Uint8Array;
  attempt(record: Unstamped, options: ProposeOptions, caller: Caller<SessionOutcome>): void;
}

export function servingNode<Command, Result, Query, Answer>(
  { codec, queryCodec, answerCodec }: RaftNodeOptions<Command, Result, Query, Answer>,
  parts: ServingParts<Command, Query, Answer>,
): ServingNode {
  const commands = codec === undefined ? foreignMsgpackCodec<Command>() : userCodec('codec', codec);
  const queries =
    queryCodec === undefined ? foreignMsgpackCodec<Query>() : userCodec('queryCodec', queryCodec);
  const answers =
    answerCodec === undefined ? foreignMsgpackCodec<Answer>() : userCodec('answerCodec', answerCodec);
  return {
    // A client goes to the leader itself where it can, and asks another replica where it cannot.
    openSession: async (options) => (await parts.session({ ...options, forward: true })).token,
    // What the log has every replica must be able to read, so no bytes get there but those that this node made.
    admit: (command) =>
      codec === undefined && isPackedBytes(command)
        ? parts.fitting(command)
        : parts.encode(commands.decode(command)),
    propose: (record, { timeoutMs, signal }, caller) =>
      parts.attempt(record, { timeoutMs, signal, forward: true }, caller),
    checked: parts.checked,
    read: (query, options) => parts.read(queries.decode(query), options),
    encodeAnswer: (answer) => answers.encode(answer as Answer),
  };
}
