import { untrustedMsgpackCodec, userCodec } from '../../common/codec/command-codec.ts';
import { isPackedBytes } from '../../common/codec/value-packer.ts';
import type { Caller } from '../../common/requests/caller.ts';
import type { ReadOptions } from '../../common/requests/read-options.ts';
import type { ProposeOptions, RequestOptions } from '../../common/requests/request.ts';
import type { SessionOutcome } from '../../common/sessions/session-outcome.ts';
import type { Unstamped } from '../../common/sessions/session-record.ts';
import type { RaftNodeOptions } from '../options.ts';
import type { SessionOptions } from '../sessions/node-sessions.ts';
import type { SessionToken } from '../sessions/session-token.ts';

/**
 * The operations of a node that serve clients. They mirror the node's own API, with encoded bytes in place of
 * values.
 */
export interface ServingNode {
  /** Opens a session, and rejects with the same errors as `RaftNode.session`. */
  openSession(options: ProposeOptions): Promise<SessionToken>;
  /**
   * Validates a client's encoded command, and returns the bytes to append to the log.
   *
   * @throws if the codec cannot decode or re-encode the command, or the command is too large.
   */
  admit(command: Uint8Array): Uint8Array;
  /** Makes one attempt to propose a session record. Fails with the same errors as `RaftNode.propose`. */
  propose(record: Unstamped, options: RequestOptions, caller: Caller<SessionOutcome>): void;
  /**
   * Returns the outcome of an attempt, or a refusal if the cached result belongs to a different command with
   * the same sequence number.
   */
  checked(record: Unstamped, outcome: SessionOutcome): SessionOutcome | Promise<SessionOutcome>;
  /**
   * Decodes and runs a query, and rejects with the same errors as `RaftNode.read`.
   *
   * @throws if the codec cannot decode the query.
   */
  read(query: Uint8Array, options: ReadOptions): Promise<unknown>;
  /**
   * Encodes the result of `read`.
   *
   * @throws if the codec cannot encode it.
   */
  encodeAnswer(answer: unknown): Uint8Array;
}

/** The methods of a node and its components from which a `ServingNode` is built. */
export interface ServingParts<Command, Query, Answer> extends Pick<ServingNode, 'checked'> {
  session(options: SessionOptions): Promise<{ readonly token: SessionToken }>;
  read(query: Query, options: ReadOptions): Promise<Answer>;
  /** @throws ProposalDropped if the command is too large, or ValueRefused if it cannot be encoded. */
  encode(command: Command): Uint8Array;
  /**
   * Returns an encoded command unchanged.
   *
   * @throws ProposalDropped if it is too large.
   */
  checkSize(payload: Uint8Array): Uint8Array;
  attempt(record: Unstamped, options: ProposeOptions, caller: Caller<SessionOutcome>): void;
}

export function servingNode<Command, Result, Query, Answer>(
  { codec, queryCodec, answerCodec }: RaftNodeOptions<Command, Result, Query, Answer>,
  parts: ServingParts<Command, Query, Answer>,
): ServingNode {
  const commands = codec === undefined ? untrustedMsgpackCodec<Command>() : userCodec('codec', codec);
  const queries =
    queryCodec === undefined ? untrustedMsgpackCodec<Query>() : userCodec('queryCodec', queryCodec);
  const answers =
    answerCodec === undefined ? untrustedMsgpackCodec<Answer>() : userCodec('answerCodec', answerCodec);
  return {
    // Always forward: a client contacts the leader directly if it can, and uses another replica only if it
    // cannot.
    openSession: async (options) => (await parts.session({ ...options, forward: true })).token,
    // Every replica must be able to decode every log entry, so append only bytes that this node's codec would
    // produce.
    admit: (command) =>
      codec === undefined && isPackedBytes(command)
        ? parts.checkSize(command)
        : parts.encode(commands.decode(command)),
    propose: (record, { timeoutMs, signal }, caller) =>
      parts.attempt(record, { timeoutMs, signal, forward: true }, caller),
    checked: parts.checked,
    read: (query, options) => parts.read(queries.decode(query), options),
    encodeAnswer: (answer) => answers.encode(answer as Answer),
  };
}
