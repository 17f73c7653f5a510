import {
  type Client,
  type ClientChannel,
  type ClientOptions,
  type ClientWelcome,
  Closed,
  type CommandCodec,
  CommandRefused,
  connect,
  type Dial,
  type DialOwner,
  InvalidOptions,
  KontikiError,
  msgpackCodec,
  OutcomeUnknown,
  Overloaded,
  ProposalDropped,
  ReadFailed,
  SessionExpired,
  SessionRefused,
  TooStale,
  ValueRefused,
} from 'kontiki/client';
import type { Transfer } from './bank.ts';

// A client with every option of the second release, and a `Dial` of its own.

export type Teller = Client<Transfer, number, string, number>;

/** Wraps a `Dial` to log connections. It passes on only the members that the second release declares. */
export function logged(dial: Dial, log: string[]): Dial {
  return (to, { group }, owner) => {
    const wrapped: DialOwner = {
      opened: ({ id, clusterId, messageBytesMax }: ClientWelcome) => {
        log.push(`connected to ${group}`);
        owner.opened({ id, clusterId, messageBytesMax });
      },
      receive: (message) => owner.receive(message),
      closed: (reason) => owner.closed(reason),
    };
    const channel: ClientChannel = dial({ id: to.id, address: to.address }, { group }, wrapped);
    return {
      send: (message) => channel.send(message),
      close: (reason) => channel.close(reason),
      get queuedBytes() {
        return channel.queuedBytes;
      },
    };
  };
}

export function tellerOf(group: string, ids: readonly string[], dial: Dial): Teller {
  const codec: CommandCodec<Transfer> = msgpackCodec();
  const options: ClientOptions<Transfer, number, string, number> = {
    members: ids.map((id) => ({ id, address: id })),
    group,
    codec,
    resultCodec: msgpackCodec(),
    queryCodec: msgpackCodec(),
    answerCodec: msgpackCodec(),
    readConsistency: 'linearizable',
    requestTimeoutMs: 30_000,
    pendingRequestsMax: 100,
    reconnect: { fromMs: 10, toMs: 100 },
    tls: undefined,
    doors: { dial },
  };
  return connect(options);
}

export function advise(error: unknown): string {
  if (error instanceof CommandRefused) return `${error.message}: ${JSON.stringify(error.details)}`;
  if (error instanceof ValueRefused) return `cannot send ${error.part}`;
  if (error instanceof InvalidOptions) return `${error.mistakes.length} mistake`;
  if (error instanceof Overloaded || error instanceof SessionExpired || error instanceof SessionRefused)
    return error.reason;
  if (error instanceof TooStale) return `stale by ${error.provenMs}`;
  if (error instanceof OutcomeUnknown) return 'check the balance';
  if (error instanceof ProposalDropped || error instanceof ReadFailed || error instanceof Closed)
    return error.code;
  return error instanceof KontikiError && error.outcomeKnown ? 'try again' : 'unexpected';
}
