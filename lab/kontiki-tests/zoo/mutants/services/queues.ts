import type { Mutant } from '../../mutant.ts';

const ENTRY = 'src/definition/replica/queues/queue-entry.js';
const HOLDERS = 'src/definition/replica/handlers/holders.js';
/** Few scenarios of a general campaign have a queue. */
const common = { source: 'docs/reference/queues.md', testOnly: true } as const;

/** Each of these bugs breaks a promise of a definition's queues or leases. */
export const queueMutants: readonly Mutant[] = [
  {
    ...common,
    name: 'aborted-return-is-a-success',
    description: 'A task that returns early because its signal has aborted is deleted.',
    file: 'src/definition/caller/worker/attempt.js',
    edits: [{ find: 'this.#checked !== null', plant: 'false' }],
  },
  {
    ...common,
    name: 'fence-admits-any-claim',
    description: 'The fence lets a former attempt pass while a later one runs.',
    file: HOLDERS,
    edits: [{ find: 'claim?.token !== token', plant: 'claim === undefined' }],
  },
  {
    ...common,
    name: 'fence-ignores-the-lease',
    description: 'The leader runs a command through a lease that has ended.',
    file: HOLDERS,
    edits: [{ find: 'origin.lease !== undefined &&', plant: 'false &&' }],
  },
  {
    ...common,
    name: 'renewal-keeps-half-the-lease',
    description: 'After a renewal, the cluster ends a lease before its holder gives it up.',
    file: 'src/definition/replica/leases/lease-table.js',
    edits: [{ find: 'timerOf(id), lease.ttlMs)', plant: 'timerOf(id), Math.ceil(lease.ttlMs / 2))' }],
  },
  {
    ...common,
    name: 'lost-lease-spares-its-tasks',
    description: "The end of a worker's lease does not abort the signals of its tasks.",
    file: 'src/definition/caller/worker/worker.js',
    edits: [{ find: 'attempt.lease === lease', plant: 'false' }],
  },
  {
    ...common,
    name: 'ended-lease-keeps-its-tasks',
    description: 'The end of a lease releases only its first task, and the others run for ever.',
    file: ENTRY,
    edits: [{ find: '?.token }, LOST);', plant: '?.token }, LOST); return true;' }],
  },
  {
    ...common,
    name: 'shortage-stops-workers',
    description: 'A shortage of memory refuses the calls of workers like any other.',
    file: 'src/definition/replica/writes/draft.js',
    edits: [{ find: 'isNeededInShortage(call)', plant: 'false' }],
  },
  {
    ...common,
    name: 'leader-without-the-queue-ends-its-leases',
    description: "A leader whose code lacks a queue ends a worker's lease without releasing its tasks.",
    file: HOLDERS,
    edits: [{ find: 'this.#parts.database.store(queue)?.size', plant: 'false' }],
  },
  {
    ...common,
    name: 'claim-takes-the-token-of-its-lease',
    description: 'All claims of a worker have one token, which may be below that of an earlier attempt.',
    file: HOLDERS,
    edits: [{ find: 'token: this.tokens.of(meta)', plant: 'token: lease.id' }],
  },
];
