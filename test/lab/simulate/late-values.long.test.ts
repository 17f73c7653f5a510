import { cell, defineStateMachine, stream, table } from 'kontiki';
import { simulate } from 'kontiki/lab';
import { expect, it } from 'vitest';

const board = defineStateMachine({
  replicate: 'writes',
  tables: { cards: table((card) => card.id), newest: cell(0) },
  events: { added: stream() },
  commands: {
    add(db, id, { emit }) {
      db.cards.put({ id });
      db.newest.set(id);
      emit('added', id);
    },
  },
  queries: { ids: (db) => db.cards.list().map(({ id }) => id), newest: (db) => db.newest.get() },
});

const run = (faults: string[], script, more = {}) =>
  simulate({ stateMachine: board, replicas: 1, runs: 1, timeMs: 600_000, faults, ...more }, script);

async function addCards(cluster, calls, count: number) {
  for (let id = 1; id <= count; id += 1) await Promise.all([calls.add(id), cluster.sleep(300)]);
}

/** The page assumes that its list has the newest card within 50 ms. */
async function page(cluster) {
  const calls = board.bind(cluster.client());
  let ids: number[] = [];
  void (async () => {
    for await (ids of calls.ids.watch());
  })();
  const shown = (async () => {
    for await (const id of calls.newest.watch()) {
      await cluster.sleep(50);
      if (id !== 0 && !ids.includes(id)) throw new Error(`the card ${id} is missing`);
      if (id === 30) return;
    }
  })();
  await Promise.all([shown, addCards(cluster, calls, 30)]);
}

it('late values find a page that assumes an order of two watches, and late answers do not', async () => {
  await run(['late-answer'], page);
  await expect(run(['late-value'], page)).rejects.toThrow(/the card \d+ is missing/);
});

it('a subscription keeps its order, also for concurrent reads, and each delay counts as a fault', async () => {
  const received: number[] = [];
  const { faults } = await run(['late-value'], async (cluster) => {
    const client = cluster.client();
    const events = client.subscribe('added');
    await events.ready();
    const reads = Array.from({ length: 100 }, () =>
      events.next().then(({ value }) => received.push(value.event)),
    );
    await addCards(cluster, board.bind(client), 100);
    await Promise.all(reads);
  });
  expect(received).toEqual(Array.from({ length: 100 }, (_, at) => at + 1));
  expect(Math.abs(faults - 20)).toBeLessThan(12);
});

it.each(['close', 'abort'])(
  'a late event is not delivered after %s, and its cursor resumes before it',
  async (end) => {
    const received: number[] = [];
    let ends = 0;
    await run(['late-value'], async (cluster) => {
      const client = cluster.client();
      await addCards(cluster, board.bind(client), 40);
      for (let after = 0; received.length < 40; ends += 1) {
        const controller = new AbortController();
        const events = client.subscribe('added', { after, signal: controller.signal });
        await events.ready();
        let endedAt = Number.POSITIVE_INFINITY;
        const timer = setTimeout(() => {
          endedAt = Date.now();
          if (end === 'close') events.close();
          else controller.abort();
        }, 15);
        try {
          for await (const { event } of events) received.push(event);
        } catch (error) {
          expect(error).toMatchObject({ name: 'ReadFailed', reason: 'aborted' });
        }
        clearTimeout(timer);
        expect(Date.now() - endedAt).toBeLessThan(5);
        after = events.cursor;
      }
    });
    expect(received).toEqual(Array.from({ length: 40 }, (_, at) => at + 1));
    expect(ends).toBeGreaterThan(5);
  },
);

it('late values do not change which answers are late', async () => {
  const delaysWith = async (faults: string[]) => {
    const delays: number[] = [];
    await run(faults, async (cluster) => {
      const calls = board.bind(cluster.client());
      void (async () => {
        for await (const _id of calls.newest.watch());
      })();
      for (let id = 1; id <= 30; id += 1) {
        const beganAt = Date.now();
        await calls.add(id);
        if (Date.now() - beganAt > 30) delays.push(id);
      }
    });
    return delays;
  };
  const alone = await delaysWith(['late-answer']);
  expect(alone.length).toBeGreaterThan(1);
  expect(await delaysWith(['late-answer', 'late-value'])).toEqual(alone);
});

it('a failure shows which value was late, and a test without values warns', async () => {
  const failing = run(['late-value'], async (cluster) => {
    const calls = board.bind(cluster.client());
    void addCards(cluster, calls, 30);
    let lastAt = Date.now();
    for await (const _id of calls.newest.watch()) {
      if (Date.now() - lastAt > 400) throw new Error('a slip');
      lastAt = Date.now();
    }
  });
  await expect(failing).rejects.toThrow(/value of newest\(\).*, which reached the script \d+ ms late/);
  const { warnings } = await run(['late-value'], (cluster) => board.bind(cluster.client()).add(1));
  expect(warnings).toEqual([expect.stringContaining('no value was late in any seed')]);
});
