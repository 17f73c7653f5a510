import type { Mutant } from '../../mutant.ts';

/** Bugs that show only at a limit, with much data, or in what is left when a cluster has come to rest. */
export const resourceMutants: readonly Mutant[] = [
  {
    name: 'due-snapshot-is-forgotten',
    description: 'A snapshot that falls due while another is being written is never taken.',
    source: 'docs/reference/bounds.md',
    file: 'src/node/snapshots/snapshot-taker.js',
    edits: [
      { find: 'if (this.#policy.due(at))', plant: 'if (this.#writing === null && this.#policy.due(at))' },
    ],
  },
  {
    name: 'idle-session-never-expires',
    description: 'The session clock stops while no client sends a command.',
    source: 'docs/reference/bounds.md',
    file: 'src/node/sessions/session-stamps.js',
    edits: [{ find: 'if (!this.#defers || estimateMs', plant: 'if (this.#defers) if (estimateMs' }],
  },
  {
    name: 'command-does-not-renew-its-session',
    description: 'A session expires one timeout after it was opened, however busy it is.',
    source: 'dissertation 6.3',
    file: 'src/node/sessions/session-table.js',
    edits: [{ find: 'session.lastActiveMs = this.#timeMs;', plant: '' }],
  },
  {
    name: 'slow-name-starves-others',
    description:
      'Every attempt to connect starts its own DNS lookup, until no thread is left for healthy names.',
    source: 'found by review of Kontiki',
    file: 'src/platform/system/node-resolver.js',
    edits: [{ find: 'if (!name.isInFlight) {', plant: 'if (name.isInFlight) this.#start(name);\nelse {' }],
  },
  {
    name: 'joined-frames-are-dropped',
    description: 'A frame that arrives in the same chunk as another is skipped.',
    source: 'a common mistake in protocols over TCP',
    file: 'src/transport/tcp/framed-socket.js',
    edits: [
      {
        find: 'this.#owner.onFrame(body);',
        plant: 'this.#owner.onFrame(body);\nif (body.length > 0) while (this.#reader.next() !== null);',
      },
    ],
  },
  {
    name: 'checksum-omits-the-pieces',
    description: 'The checksum of a large message covers only its first piece.',
    source: 'a common mistake in scatter-gather writes',
    file: 'src/transport/frame.js',
    edits: [{ find: 'sum = crc32(piece, sum);', plant: ';' }],
  },
  {
    name: 'client-limit-is-ignored',
    description: 'A replica accepts more client connections than `clientConnectionsMax`.',
    source: 'docs/reference/bounds.md',
    file: 'src/transport/tcp/inbound.js',
    edits: [{ find: 'this.#context.room.refusalOfConnection(this.#named?.name);', plant: 'null;' }],
  },
  {
    name: 'large-answer-disconnects-its-client',
    description:
      'A client that keeps reading is disconnected as soon as more than `queueBytesMax` waits for it.',
    source: 'found by review of Kontiki',
    file: 'src/transport/tcp/served-connection.js',
    edits: [
      {
        find: 'this.#socket.write(frame);',
        plant:
          "this.#socket.write(frame);\nif (this.#socket.queuedBytes > this.#context.settings.queueBytesMax) this.#socket.destroy('full');",
      },
    ],
  },
  {
    name: 'connection-for-each-group',
    description: 'A client process opens a connection for each group, and so locks itself out at the limit.',
    source: 'found by review of Kontiki',
    file: 'src/transport/tcp/dial.js',
    edits: [{ find: 'if (connection.hasRoom &&', plant: 'if (false &&' }],
  },
  {
    name: 'unlisted-group-stays-quiescent',
    description: 'A quiescent replica does not notice that another host has stopped listing its group.',
    source: 'docs/reference/groups.md',
    file: 'src/host/quiescence-coordinator.js',
    edits: [{ find: 'for (const group of unlisted)', plant: 'for (const group of [])' }],
  },
];
