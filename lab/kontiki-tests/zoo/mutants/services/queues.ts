import type { Mutant } from '../../mutant.ts';

const ATTEMPT = 'src/definition/caller/worker/attempt.js';
const ENDED = 'src/definition/replica/queues/ended-tasks.js';
const ENTRY = 'src/definition/replica/queues/queue-entry.js';
const LANES = 'src/definition/declaration/lanes.js';
const STOPS = 'src/definition/replica/admin/stops.js';
const TABLE = 'src/definition/replica/queues/task-table.js';
const TURNS = 'src/definition/replica/queues/turns.js';
const WAITING = 'src/definition/replica/queues/waiting-tasks.js';
const WORKER = 'src/definition/caller/worker/worker.js';
const HOLDERS = 'src/definition/replica/handlers/holders.js';
/** Only one scenario in ten of a general campaign has a queue. */
const common = { source: 'docs/reference/queues.md', testOnly: true } as const;

/** Each of these bugs breaks a promise of a definition's queues or leases. */
export const queueMutants: readonly Mutant[] = [
  {
    ...common,
    name: 'aborted-return-is-a-success',
    description: 'A task that returns early because its signal has aborted is deleted.',
    file: ATTEMPT,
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
    file: WORKER,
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
  {
    ...common,
    name: 'add-during-an-attempt-is-dropped',
    description: 'An `add` of a running task is forgotten when the attempt ends.',
    file: TABLE,
    edits: [{ find: 'this.#setAddition(id, next);', plant: ';' }],
  },
  {
    ...common,
    name: 'task-adds-itself-for-ever',
    description: "A task's own `add` makes it run once more.",
    file: TABLE,
    edits: [{ find: "isOwnTask && stored?.state === 'running'", plant: 'false' }],
  },
  {
    ...common,
    name: 'stopped-claim-frees-its-id',
    description: 'A task that is stopped from outside can be claimed again while its function runs.',
    file: WAITING,
    edits: [{ find: '!stopped.has(glanceAtTask(entry[1]).id)', plant: 'true' }],
  },
  {
    ...common,
    name: 'stopped-task-keeps-its-signal',
    description: 'The signal of a task that is deleted from outside does not abort.',
    file: WORKER,
    edits: [{ find: "attempt.interrupt('stopped', fenced('task'));", plant: ';' }],
  },
  {
    ...common,
    name: 'cut-off-worker-gets-no-refund',
    description: 'An attempt that the end of a lease has failed counts although its worker hands it back.',
    file: ENTRY,
    edits: [{ find: 'task.lost === token', plant: 'false' }],
  },
  {
    ...common,
    name: 'lost-lease-is-never-reported',
    description: 'A living worker does not hand back the tasks of a lease that it has lost.',
    file: ATTEMPT,
    edits: [{ find: "kind === 'lost' && this.lease.wasBlocked", plant: "kind === 'lost'" }],
  },
  {
    ...common,
    name: 'outage-fails-the-task',
    description:
      "A task's unanswered call counts as its failure, although its worker's calls were unanswered too.",
    file: ATTEMPT,
    edits: [{ find: 'mayBeOutage(error) ?', plant: 'false ?' }],
  },
  {
    ...common,
    name: 'closing-gives-no-grace',
    description: 'A worker that closes aborts its signals at once.',
    file: WORKER,
    edits: [{ find: 'if (graceMs === 0)', plant: 'if (true)' }],
  },
  {
    ...common,
    name: 'closing-worker-claims',
    description: 'A worker goes on claiming during its grace.',
    file: WORKER,
    edits: [{ find: 'this.#isClosing ? 0 :', plant: 'false ? 0 :' }],
  },
  {
    ...common,
    name: 'postponed-task-counts-as-a-retry',
    description: 'A distant date that `put` has written is taken for that of a clock that was ahead.',
    file: LANES,
    edits: [{ find: "if (wait === 'date')", plant: 'if (false)' }],
  },
  {
    ...common,
    name: 'stopped-claim-frees-its-place',
    description: 'The limit of a group does not count a claim whose task was stopped.',
    file: TURNS,
    edits: [{ find: 'this.#parts.stopped.countIn(group)', plant: '0' }],
  },
  {
    ...common,
    name: 'pause-of-a-group-is-ignored',
    description: 'Workers claim the tasks of a group that an operator has paused.',
    file: 'src/definition/replica/queues/group-limits.js',
    edits: [{ find: 'if (row?.isPaused)', plant: 'if (false)' }],
  },
  {
    ...common,
    name: 'dead-task-lets-its-group-pass',
    description: 'An ordered group goes on although one of its tasks is dead.',
    file: TURNS,
    edits: [{ find: "task.state === 'dead' && this.#parts.settings.ordered", plant: 'false' }],
  },
  {
    ...common,
    name: 'retry-leaves-the-order',
    description: 'The next task of an ordered group passes one that waits for its retry.',
    file: LANES,
    edits: [
      { find: 'awaitsDelay(task) ? DELAYED', plant: 'awaitsDelay(task) || task.attempts > 0 ? DELAYED' },
    ],
  },
  {
    ...common,
    name: 'failed-task-ended-is-dropped',
    description: 'A call of `taskEnded` that has failed is not made again.',
    file: ENDED,
    edits: [{ find: '?? this.#defer(ended, (name) => meta.timers.set(name, 0))', plant: '?? 0' }],
  },
  {
    ...common,
    name: 'task-ended-runs-twice',
    description: 'A call of `taskEnded` that has succeeded is made again by a timer.',
    file: ENDED,
    edits: [{ find: '(at < CALLS_MAX ? this.trial(run) : null)', plant: '(this.trial(run), null)' }],
  },
  {
    ...common,
    name: 'stop-ends-a-later-attempt',
    description: "An operator's stop ends whichever attempt is running, and not only the one that was shown.",
    file: STOPS,
    edits: [{ find: 'claimOf(task)?.token === token', plant: 'true' }],
  },
  {
    ...common,
    name: 'operator-ends-later-leases',
    description: "The end of a caller's leases includes those that were granted after the preview.",
    file: STOPS,
    edits: [{ find: 'if (lease.id > idMax)', plant: 'if (false)' }],
  },
  {
    ...common,
    name: 'failed-task-keeps-its-start',
    description: 'A task that waits for its retry still has the start of its failed attempt.',
    file: ENTRY,
    edits: [{ find: "without(running, 'startedAt', ", plant: 'without(running, ' }],
  },
  {
    ...common,
    name: 'revoked-lease-lasts',
    description: 'A revocation is acknowledged, but the lease lasts until it expires.',
    file: 'src/definition/replica/leases/lease-table.js',
    edits: [{ find: 'this.end(id, meta);', plant: ';' }],
  },
];
