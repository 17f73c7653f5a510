import type { Metrics } from '../metrics/catalogue.ts';
import type { DirectTarget } from '../sqlite/database/protocol/direct-address.ts';
import { ChannelEnd } from '../transport/channels/channel-end.ts';
import type { ChannelOwner, ClientWelcome } from '../transport/client-channel.ts';
import { clientProtocolVersion } from '../transport/client-handshake.ts';
import type { ServiceGroup } from './options.ts';
import type { Port } from './platform.ts';

/** The questions that the application's thread can ask of its member, with their answers. A `DirectTarget` asks for its address. */
export interface Answers extends Readonly<Record<DirectTarget, string | null>> {
  /** Why the member is not ready, for each group that is not. */
  readonly problems: readonly string[];
  /** The problems for which `start` waits. */
  readonly obstacles: readonly string[];
  readonly metrics: readonly (readonly [group: string, metrics: Metrics])[];
}

export type ToMember =
  | { readonly kind: 'ask'; readonly id: number; readonly question: keyof Answers }
  | { readonly kind: 'dial'; readonly group: string; readonly port: Port }
  | { readonly kind: 'close' };

export interface Opened {
  readonly address: string;
  readonly groups: readonly ServiceGroup[];
  /** Whether the application's state machine has codecs, which its client needs too. */
  readonly hasCodecs: boolean;
}

export type FromMember =
  | { readonly kind: 'isolated'; readonly group: ServiceGroup; readonly error: unknown }
  | ({ readonly kind: 'opened' } & Opened)
  | { readonly kind: 'answer'; readonly id: number; readonly answer: Answers[keyof Answers] }
  | {
      readonly kind: 'log';
      readonly level: 'info' | 'warn' | 'error';
      readonly fields: object;
      readonly text: string;
    }
  | { readonly kind: 'event'; readonly group: string | null; readonly name: string; readonly event: object }
  /** The member did not open, or the replica of `group` has stopped. */
  | { readonly kind: 'failed'; readonly error: unknown; readonly group?: string }
  | { readonly kind: 'closed' };

/**
 * One end of the connection between a client on the application's thread and a replica. It carries the client protocol,
 * so calls have the sessions, retries and flow control of any client. Either end can stall for any time without
 * being disconnected.
 */
export class PortChannel extends ChannelEnd {
  readonly version = clientProtocolVersion;
  /** The client's limits on pending calls and on unread events already bound what a port holds. */
  readonly queuedBytes = 0;
  readonly #port: Port;

  /** @param owner - Null on the replica's end, whose first message is its welcome. */
  constructor(port: Port, owner: (ChannelOwner & { opened(welcome: ClientWelcome): void }) | null) {
    super(owner);
    this.#port = port;
    port.on('message', (message: Uint8Array | ClientWelcome) => {
      if (ArrayBuffer.isView(message)) this.deliver(message);
      else if (!this.isClosed) owner?.opened(message);
    });
    port.on('close', () => this.end('the replica is not running'));
  }

  send(message: Uint8Array): void {
    // Cloning a view copies its whole buffer, which may be a large pool. Transferring a buffer would slow down all
    // typed arrays of the application (decision 21).
    this.#port.postMessage(message.length === message.buffer.byteLength ? message : new Uint8Array(message));
  }

  close(reason: string): void {
    this.end(reason);
    this.#port.close();
  }
}
