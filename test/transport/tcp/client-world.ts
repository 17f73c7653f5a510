import { onTestFinished } from 'vitest';
import { type ClientOptions, clientSettings } from '../../../src/client/options.ts';
import type {
  ClientChannel,
  ClientWelcome,
  Dial,
  DialledReplica,
} from '../../../src/transport/client-channel.ts';
import type { Transport } from '../../../src/transport/contract.ts';
import { TcpWorld } from './world.ts';

export function newWorld(): TcpWorld {
  const world = new TcpWorld();
  onTestFinished(() => world.close());
  return world;
}

/** Returns the `Dial` that one call of `connect` with these options would use. */
export function dialOf(options: Partial<ClientOptions<unknown, unknown, unknown, unknown>> = {}): Dial {
  return clientSettings({ members: [{ id: 'a', address: '127.0.0.1:1' }], ...options }).dial;
}

/** The client's end of a channel, with everything that has happened on it. */
export class TestChannel {
  readonly channel: ClientChannel;
  readonly received: Uint8Array[] = [];
  readonly closeReasons: string[] = [];
  welcome: ClientWelcome | null = null;
  /** Resolves once the channel has opened or closed. */
  readonly settled: Promise<this>;

  constructor(to: DialledReplica, group = 'g', dial: Dial = dialOf()) {
    let settle: (channel: this) => void;
    this.settled = new Promise((resolve) => {
      settle = resolve;
    });
    this.channel = dial(
      to,
      { group },
      {
        opened: (welcome) => {
          this.welcome = welcome;
          settle(this);
        },
        receive: (message) => this.received.push(message),
        closed: (reason) => {
          this.closeReasons.push(reason);
          settle(this);
        },
      },
    );
    onTestFinished(() => this.channel.close('the test has ended'));
  }
}

/** Serves a group that echoes every message. Returns the replica's ends of the open channels. */
export function serveEcho(
  transport: Transport,
  group = 'g',
  onAccept: (channel: ClientChannel) => void = () => {},
): Set<ClientChannel> {
  const open = new Set<ClientChannel>();
  transport.serveClients?.(group, (channel) => {
    open.add(channel);
    onAccept(channel);
    return { receive: (message) => channel.send(message), closed: () => open.delete(channel) };
  });
  return open;
}
