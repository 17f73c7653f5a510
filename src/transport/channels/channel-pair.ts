import type {
  AcceptClient,
  ChannelOwner,
  ClientChannel,
  ClientWelcome,
  DialOwner,
} from '../client-channel.ts';
import { ChannelEnd } from './channel-end.ts';

/**
 * Schedules a delivery to the other end of a socketless client connection. The `deliver` callbacks run
 * asynchronously and in the order scheduled, but may never run. `message` is set when a message is delivered,
 * and omitted when the connection is being opened or closed.
 */
export type ScheduleDelivery = (deliver: () => void, message?: Uint8Array) => void;

/**
 * The result of a client's connection attempt: the replica's handshake response (`welcome`) and the callback
 * that takes over the connection, or an error message.
 */
export type ConnectResult = { readonly welcome: ClientWelcome; readonly accept: AcceptClient } | string;

/**
 * Creates a connection between a client and a replica without a socket, for use within one process or in a
 * simulated network.
 *
 * @param reach - Looks up the replica. Called when the client's hello arrives.
 */
export function connectPair(
  owner: DialOwner,
  schedule: { readonly toReplica: ScheduleDelivery; readonly toClient: ScheduleDelivery },
  reach: () => ConnectResult,
): ClientChannel {
  const client = new PairEnd(schedule.toReplica, owner);
  const replica = new PairEnd(schedule.toClient, null);
  client.other = replica;
  replica.other = client;
  schedule.toReplica(() => {
    const reached = reach();
    if (typeof reached === 'string') {
      schedule.toClient(() => {
        if (!client.isClosed) owner.absent?.();
        client.end(reached);
      });
      return;
    }
    schedule.toClient(() => {
      if (!client.isClosed) owner.opened(reached.welcome);
    });
    replica.accept(reached.accept);
  });
  return client;
}

class PairEnd extends ChannelEnd {
  other: PairEnd | null = null;
  queuedBytes = 0;
  readonly #schedule: ScheduleDelivery;

  constructor(schedule: ScheduleDelivery, owner: ChannelOwner | null) {
    super(owner);
    this.#schedule = schedule;
  }

  send(message: Uint8Array): void {
    if (this.isClosed) return;
    this.queuedBytes += message.length;
    this.#schedule(() => {
      this.queuedBytes -= message.length;
      this.other?.deliver(message);
    }, message);
  }

  close(reason: string): void {
    this.end(reason);
    this.#schedule(() => this.other?.end('closed by the other side'));
  }
}
