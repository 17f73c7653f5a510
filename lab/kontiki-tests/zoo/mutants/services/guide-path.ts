import type { Mutant } from '../../mutant.ts';

const ofTimers = { source: 'docs/reference/definitions.md: delays and dates', testOnly: true } as const;
const ofMemory = { source: 'docs/reference/definitions.md: memory', testOnly: true } as const;

/** Bugs that need a definition behind `start()`, a clock beside its timers, or several definitions in one small heap. */
export const guidePathMutants: readonly Mutant[] = [
  {
    name: 'port-garbles-a-large-message',
    description: "A message between a service's threads is damaged after its first 16 KiB.",
    source: 'docs/guide/state-machine.md',
    testOnly: true,
    file: 'src/service/port-channel.js',
    edits: [
      {
        find: 'message.length === message.buffer.byteLength ? message : new Uint8Array(message)',
        plant: 'new Uint8Array(message).fill(32, LARGE_BYTES, LARGE_BYTES + 8)',
      },
    ],
  },
  {
    ...ofTimers,
    name: 'dates-wait-for-delays',
    description: 'A timer with a date fires only once no timer with a delay is pending.',
    file: 'src/definition/replica/plugin/leader/draft-state.js',
    edits: [{ find: '(delayed !== undefined && delayed.dueAt <= dueAt)', plant: 'this.#timers.size > 0' }],
  },
  {
    ...ofTimers,
    name: 'idle-leader-oversleeps',
    description:
      'A leader without commands records the time only every three seconds, whenever its timers are due.',
    file: 'src/node/time/time-keeper.js',
    edits: [{ find: 'Math.min(remainingMs, intervalMs)', plant: '3000' }],
  },
  {
    ...ofMemory,
    name: 'groups-ignore-their-shared-heap',
    description: 'Each group of a host grows as if it had the heap to itself.',
    file: 'src/node/memory/thread-memory.js',
    edits: [{ find: 'this.#groups.size <= 1', plant: 'true' }],
  },
  {
    ...ofMemory,
    name: 'deletions-free-no-shared-memory',
    description: "The sum of a thread's states never falls.",
    file: 'src/node/memory/thread-memory.js',
    edits: [
      {
        find: 'usedBytesOf(memory) - usedBytesOf(before)',
        plant: 'Math.max(0, usedBytesOf(memory) - usedBytesOf(before))',
      },
    ],
  },
  {
    ...ofMemory,
    name: 'follower-migrates-without-a-slot',
    description:
      'Only a trial waits for a migration slot, so a follower migrates several large groups at once.',
    file: 'src/node/apply/applier.js',
    edits: [{ find: 'this.#versions.slot?.take()', plant: 'undefined' }],
  },
  {
    ...ofMemory,
    name: 'stalled-migration-keeps-its-slot',
    description:
      'A migration that has stalled never returns its slot, so the other large groups wait for ever.',
    file: 'src/definition/replica/plugin/memory/migration-slot.js',
    edits: [{ find: 'if (claim !== null)', plant: 'if (claim !== null && !isStalled)' }],
  },
];
