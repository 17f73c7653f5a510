import type { Mutant } from '../../mutant.ts';

const STORE = 'src/definition/tables/store.js';
/** Few scenarios of a general campaign have watches. */
const common = { source: 'docs/reference/definitions.md: watches', testOnly: true } as const;

/** Each of these bugs lets a watch miss a write, or begin with a stale value. */
export const watchesMutants: readonly Mutant[] = [
  {
    ...common,
    name: 'watch-misses-a-clear',
    description: 'A watched query does not run again after its table is cleared.',
    file: STORE,
    edits: [{ find: 'this.#readers.onReplaced();', plant: '' }],
  },
  {
    ...common,
    name: 'watch-begins-without-a-read',
    description: 'A replica serves a watch without a linearizable read.',
    file: 'src/definition/replica/plugin/watches/watch-hub.js',
    edits: [{ find: 'this.#parts.reads.uncountedBarrier(this.#barrier.signal)', plant: 'null' }],
  },
  {
    ...common,
    name: 'watch-misses-a-scan',
    description: 'A watched query does not record the range that it scans.',
    file: 'src/definition/tables/ranges.js',
    edits: [
      {
        find: 'noteRead(store, range, { low, high }, limit);\n    const tree = store.treeOf(range.index).',
        plant: 'const tree = store.treeOf(range.index).',
      },
    ],
  },
  {
    ...common,
    name: 'watch-misses-an-index',
    description:
      'A watched query does not run again after a write to the range of an index that it has read.',
    file: 'src/definition/tables/indexes.js',
    edits: [{ find: 'this.readers.onWrite(entry);', plant: ';' }],
  },
  {
    ...common,
    name: 'watch-misses-its-last-row',
    description: 'The recorded range of a limited list ends before its last row.',
    file: 'src/definition/tables/ranges.js',
    edits: [{ find: '{last}\\0`', plant: '{last}`' }],
  },
  {
    ...common,
    name: 'watch-misses-a-key',
    description: 'A watched query does not record the keys that it gets.',
    file: STORE,
    edits: [{ find: 'this.#shared.reads?.addKey(this.#readers, text);', plant: '' }],
  },
];

/** Each of these bugs leaves a watch on an old value, without an error. */
export const staleWatchMutants: readonly Mutant[] = [
  {
    ...common,
    name: 'watch-misses-a-snapshot',
    description: 'After a restore, watches wait for the next entry or read.',
    file: 'src/node/reads/read-queue.js',
    edits: [{ find: 'which applies no entry.\n', plant: '\nif (this.#unsettled > 0)' }],
  },
  {
    ...common,
    name: 'stuck-replica-serves-watches',
    description: 'The timeout of a watch does not run as long as its replica knows a leader.',
    file: 'src/node/apply/standstill.js',
    edits: [{ find: 'this.#setStuck(true);', plant: ';' }],
  },
  {
    ...common,
    name: 'client-ignores-a-stuck-replica',
    description:
      "A client, such as that of a service's member, counts a stuck replica as serving its watches.",
    file: 'src/common/client-protocol/notice.js',
    edits: [{ find: 'payload[STUCK_AT] === 1', plant: 'false' }],
  },
  {
    ...common,
    name: 'removed-member-keeps-its-watches',
    description: "The watches of a service's removed member stay open.",
    file: 'src/service/roles/removed-watches.js',
    edits: [{ find: 'error instanceof Removed', plant: 'false' }],
  },
];
