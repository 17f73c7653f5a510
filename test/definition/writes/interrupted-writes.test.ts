import { table } from 'kontiki';
import { expect, it, onTestFinished } from 'vitest';
import { Tree } from '../../../src/definition/tables/tree.ts';
import { withCluster } from '../cluster.ts';
import { eventsOf, expectAgreement, failure, shop } from './shop.ts';

/** The changes of trees in `interrupted`: two for the row and its index, and two for the date. */
const SWAPS = 4;
let swapsLeft = Number.POSITIVE_INFINITY;

/** Where a real overflow occurs depends on V8's compilers. This one comes after a tree has changed, and before its undo is noted. */
function plantOverflow(): void {
  const { swap } = Tree.prototype;
  onTestFinished(() => void Object.assign(Tree.prototype, { swap }));
  Tree.prototype.swap = function (key, value) {
    const before = swap.call(this, key, value);
    swapsLeft -= 1;
    if (swapsLeft === 0) throw new RangeError('Maximum call stack size exceeded');
    return before;
  };
}

function interrupted(db, swap, { timers, emit }) {
  swapsLeft = Number(swap);
  emit('news', 'undone');
  db.tagged.put({ id: 'undone', tag: 1 });
  timers.set('bump', 'undone', new Date(4e12));
}

const stateOf = (db) => [db.tagged.list(), db.tagged.list({ index: 'tag' }), db.total.get()];
const definition = shop({
  tables: { tagged: table((row) => row.id, { tag: (row) => row.tag }) },
  commands: {
    tag: (db, id) => db.tagged.put({ id, tag: 0 }),
    state: stateOf,
    interrupted,
    catching(db, swap, meta) {
      try {
        interrupted(db, swap, meta);
      } catch {
        db.total.set(1);
      }
    },
  },
  timers: { interrupted },
  queries: { applied: stateOf },
});

function withRows(script): Promise<void> {
  plantOverflow();
  return withCluster(definition, async (cluster) => {
    eventsOf(cluster, 'handler-failed');
    await script(cluster);
    await expectAgreement(cluster);
  });
}

it.each(['interrupted', 'catching'])(
  'a stack overflow inside a write fails only its own command: %s',
  (name) =>
    withRows(async (cluster) => {
      const api = definition.bind(cluster.follower);
      const rows = [];
      for (let swap = 1; swap <= SWAPS; swap += 1) {
        rows.push({ id: swap, tag: 0 });
        const calls = [api.tag(swap), api[name](swap), api.state(), api.announce('')];
        const [, failed, state, sequence] = await Promise.allSettled(calls);
        expect(failed.reason).toMatchObject(failure('handler-failed'));
        expect([state.value, sequence.value]).toEqual([[rows, rows, 0], swap]);
      }
      expect(cluster.leader.status().timers.pending).toBe(0);
      expect(await api.applied()).toEqual([rows, rows, 0]);
    }),
);

it.each(['leader', 'follower'])(
  'the commands that a %s sends in the batch of such a timer run afterwards',
  (sender) =>
    withRows(async (cluster) => {
      const api = definition.bind(cluster[sender]);
      for (let swap = 1; swap <= SWAPS; swap += 1) {
        await api.later(['interrupted', String(swap), 20]);
        const calls = Array.from({ length: 200 }, (_, at) => cluster.sleep(at / 4).then(() => api.state()));
        expect(await Promise.all(calls)).toEqual(Array(200).fill([[], [], 0]));
      }
      expect(cluster.leader.status().definition.failingTimers.count).toBe(SWAPS);
    }),
);
