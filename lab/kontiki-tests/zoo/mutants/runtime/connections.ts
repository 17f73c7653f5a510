import type { Mutant } from '../../mutant.ts';

/** Bugs in the framing and the connection handling of the TCP transport. */
export const connectionMutants: readonly Mutant[] = [
  {
    name: 'client-slot-leaked',
    description: 'A closed connection keeps its client slot, until no client can connect any more.',
    source: 'a review of Kontiki',
    file: 'src/transport/tcp/transport.js',
    edits: [{ find: 'this.#clients.delete(closed);', plant: '' }],
  },
  {
    name: 'stalled-client-kept',
    description: 'A client that has stopped reading is never disconnected, and its answers stay in memory.',
    source: 'a review of Kontiki',
    file: 'src/transport/tcp/served-connection.js',
    edits: [{ find: 'if (this.#stalledTicks >= STALLED_TICKS_MAX)', plant: 'if (false)' }],
  },
  {
    name: 'shared-connection-left-open',
    description: 'A shared connection stays open after the last of its clients has closed.',
    source: 'a common mistake in connection pools',
    file: 'src/transport/tcp/dialled-connection.js',
    edits: [{ find: 'if (this.#owners.size > 0)', plant: 'if (true)' }],
  },
  {
    name: 'split-header-misread',
    description: 'The length of a frame is read before all of its header has arrived.',
    source: 'a common mistake in protocols over TCP',
    file: 'src/transport/frame.js',
    edits: [{ find: 'if (!this.#fill(frameHeadBytes))', plant: 'if (!this.#fill(1))' }],
  },
  {
    name: 'forgotten-connection-kept',
    description:
      'A replica keeps a connection that a firewall has forgotten until its keep-alive check gives up.',
    source: 'PySyncObj#172; Kontiki 0.5.0',
    file: 'src/transport/tcp/link.js',
    edits: [{ find: 'if (!isDead())', plant: 'if (true)' }],
  },
  {
    name: 'slow-connection-replaced',
    description: 'A replica replaces a connection in use whose round trip its election timeout allows.',
    source: 'Kontiki 0.6.0',
    file: 'src/transport/tcp/liveness/silence-watch.js',
    edits: [{ find: 'roundTripMsMax?.() ?? 0', plant: '0' }],
  },
  {
    name: 'timeout-overtakes-input',
    description:
      'After a pause, a timer closes a connection before the input that has arrived on it is read.',
    source: 'Kontiki 0.6.0',
    file: 'src/transport/tcp/liveness/io-timer.js',
    edits: [{ find: 'clock.endOfTurn(() => clock.endOfTurn(fire))', plant: 'fire()' }],
  },
  {
    name: 'half-open-connection-kept',
    description:
      'A connection is kept forever after its peer has vanished without closing it, so all messages to that peer are lost.',
    source: 'a peer that loses power, which TCP takes about 15 minutes to detect',
    instrument: 'processes',
    file: 'src/transport/tcp/liveness/keep-alive.js',
    edits: [{ find: '        if (this.#unanswered >= SILENT_TICKS_MAX) {', plant: '        if (false) {' }],
  },
];
