import type { Mutant } from '../mutant.ts';

/** Bugs in the TCP transport. */
export const transportMutants: readonly Mutant[] = [
  {
    name: 'half-open-connection-kept',
    description:
      'A connection is kept forever after its peer has vanished without closing it, so all messages to that peer are lost.',
    source: 'a peer that loses power, which TCP takes about 15 minutes to detect',
    instrument: 'processes',
    file: 'src/transport/tcp/keep-alive.js',
    edits: [{ find: '        if (this.#unanswered >= SILENT_TICKS_MAX) {', plant: '        if (false) {' }],
  },
];
