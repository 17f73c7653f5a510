import { once } from 'node:events';
import { createServer } from 'node:http';
import Fastify from 'fastify';
import { Closed, CommandRefused, defineStateMachine, ReadFailed, table } from 'kontiki';
import { liveClient } from 'kontiki/browser';
import { connectAdmin } from 'kontiki/client';
import { type Service, start } from 'kontiki/service';
import { liveEndpoint, sendLiveEndpoint } from 'kontiki/web';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { nodeHeap } from '../../src/platform/system/node-heap.ts';
import { temporaryFolder } from '../support/folders.ts';
import { SECRET } from '../transport/secrets.ts';
import { boxMachine, fakeQuery, readerOf, recordingLogger } from './support.ts';

const parameterOf = (value: string) => ['v', value.includes(':') ? value : `${value}:`];
const queryOf = (values: string[]) => `/values?${new URLSearchParams(values.map(parameterOf))}`;
const asking = (...values: string[]) => ({ method: 'GET', url: queryOf(values) });

/** Returns the function that reads the next event as its position, status and data. */
function eventsOf(response: Response) {
  const next = readerOf(response);
  onTestFinished(next.cancel);
  return async () => {
    const [, type, data] = /^event: (.*)\ndata: (.*)\n\n$/.exec(await next());
    return [...JSON.parse(type).slice(0, 2), JSON.parse(data)];
  };
}

describe("the endpoint of a service's queries", () => {
  const machine = boxMachine();
  let cluster: Service;
  let box: ReturnType<typeof machine.bind>;
  beforeAll(async () => {
    cluster = await start({ temporary: true, module: { machine } });
    box = machine.bind(cluster.machine());
  });
  afterAll(() => cluster.close());

  it('fails each value alone, and logs only bugs', async () => {
    const { logger, lines } = recordingLogger();
    await box.put('a');
    const values = {
      matching: async (text) => [box.matching, text],
      secret: () => null,
      odd: () => [box.odd, 'map'],
      forgotten() {},
    };
    const wanted = [
      'matching:"a"',
      'matching:"b"',
      'secret:',
      'content:',
      'constructor:',
      '__proto__:',
      'odd:',
      'forgotten',
    ];
    const next = eventsOf(liveEndpoint(asking(...wanted), values, { logger }));
    const events = [];
    for (const _ of wanted) events.push(await next());
    expect(events.sort()).toEqual(
      [200, 400, 403, 404, 404, 404, 500, 500].map((status, at) => [at, status, at === 0 ? 'a' : null]),
    );
    await box.put('b');
    expect(await next()).toEqual([0, 400, null]);
    expect(lines.sort()).toEqual([
      'the live value forgotten has ended: expected its function to return [query, input] or null',
      expect.stringContaining('result.odd is an instance'),
    ]);
  });

  it('fails a later result that has no JSON form, and goes on with the other values', async () => {
    const { logger, lines } = recordingLogger();
    const other = fakeQuery();
    await box.put(1);
    const values = { content: () => [box.content], other: () => [other.query] };
    const next = eventsOf(liveEndpoint(asking('content', 'other'), values, { logger }));
    expect(await next()).toEqual([0, 200, 1]);
    await box.put(Number.NaN);
    expect([await next(), lines]).toEqual([[0, 500, null], [expect.stringContaining('NaN')]]);
    await other.emit(2);
    expect(await next()).toEqual([1, 200, 2]);
  });

  it("fails the values beyond the stream's share, but not one large value, small ones beside it, or equal ones", async () => {
    // The share of one stream is then 10,000 bytes.
    const limit = vi.spyOn(nodeHeap, 'limit').mockReturnValueOnce(24 * 2 ** 20 + 1_600_000);
    onTestFinished(() => limit.mockRestore());
    const { logger, lines } = recordingLogger();
    const inputs = [[50_000, 0], [50_000, 1], [4900], [4901], [4902]];
    const wanted = asking(...inputs.map((input) => `text:${JSON.stringify(input)}`));
    const next = eventsOf(liveEndpoint(wanted, { text: (input) => [box.text, input] }, { logger }));
    const statuses = [];
    for (const _ of inputs) {
      const [at, status] = await next();
      statuses[at] = status;
    }
    expect(statuses).toEqual([200, 200, 200, 200, 503]);
    expect(lines).toEqual([expect.stringContaining('the results of one stream may take 10000 bytes')]);
  });

  it("keeps the headers of Fastify's hooks, and answers HEAD there", async () => {
    await box.put(7);
    const app = Fastify({ forceCloseConnections: true });
    onTestFinished(() => app.close());
    app.addHook('onRequest', async (_, reply) => void reply.header('access-control-allow-origin', '*'));
    const handler = (request) => liveEndpoint(request, { content: () => [box.content] });
    app.route({ method: ['GET', 'HEAD'], url: '/values', handler });
    const url = (await app.listen({ port: 0, host: '127.0.0.1' })) + queryOf(['content']);
    const [head, stream] = [await fetch(url, { method: 'HEAD' }), await fetch(url)];
    expect([head.status, stream.headers.get('access-control-allow-origin')]).toEqual([200, '*']);
    expect(await eventsOf(stream)()).toEqual([0, 200, 7]);
  });
});

it('gives the values turns, and a slow reader only the latest result of each', async () => {
  const [busy, quiet] = [fakeQuery(), fakeQuery()];
  const next = eventsOf(
    liveEndpoint(asking('busy', 'quiet'), { busy: () => [busy.query], quiet: () => [quiet.query] }),
  );
  await busy.emit(1);
  await quiet.emit(2);
  await busy.emit(3);
  expect(await next()).toEqual([0, 200, 3]);
  await busy.emit(4);
  expect([await next(), await next()]).toEqual([
    [1, 200, 2],
    [0, 200, 4],
  ]);
});

it('reports an outage as 503, and ends with the service', async () => {
  const [{ logger, lines }, first, second] = [recordingLogger(), fakeQuery(), fakeQuery()];
  const next = readerOf(
    liveEndpoint(asking('a', 'b'), { a: () => [first.query], b: () => [second.query] }, { logger }),
  );
  await first.fail(new ReadFailed('cut off', { reason: 'timed-out' }));
  expect(await next()).toBe('event: [0,503]\ndata: null\n\n');
  await second.fail(new Closed());
  expect([await next(), lines]).toEqual([undefined, ['the live value a has ended: cut off']]);
});

it('ends every watch when the browser leaves, also one that is chosen later', async () => {
  const [early, late] = [fakeQuery(), fakeQuery()];
  let choose: (choice: unknown) => void;
  const values = { early: () => [early.query], late: () => new Promise((resolve) => (choose = resolve)) };
  const response = liveEndpoint(asking('early', 'late'), values);
  await early.emit(1);
  await response.body.cancel();
  choose([late.query]);
  await late.emit(1);
  for (const { watch } of [early, late]) expect(watch.return).toHaveBeenCalledOnce();
});

it.each([
  ['100 values', Array(100).fill('a'), 200],
  ['101 values', Array(101).fill('a'), 400],
  ['6,000 characters', [`a:"${'x'.repeat(5996)}"`], 200],
  ['6,001 characters', [`a:"${'x'.repeat(5997)}"`], 400],
  ['no value', [], 400],
])('answers a request with %s', async (_, wanted, status) => {
  const a = vi.fn(() => null);
  const response = liveEndpoint(asking(...wanted), { a });
  await response.body.cancel();
  expect([response.status, a.mock.calls.length]).toEqual([status, status === 200 ? wanted.length : 0]);
});

it("does not shift the values by a parameter `v` of the endpoint's own URL", async () => {
  const response = liveEndpoint({ method: 'GET', url: '/values?v=2&v=a:' }, { a: () => null });
  expect(await eventsOf(response)()).toEqual([0, 403, null]);
});

it('accepts a name with a colon, and refuses an unknown one alone', async () => {
  const values = { cards: vi.fn(() => null), 'cards:open': vi.fn(() => null) };
  const response = liveEndpoint(asking('cards:open:"a:b"', 'cards:{"a":1}', 'cards:done:1', 'a:{'), values);
  expect(response.status).toBe(200);
  const next = eventsOf(response);
  const events = [await next(), await next(), await next(), await next()];
  expect(events.sort().map(([, status]) => status)).toEqual([403, 403, 404, 404]);
  expect([values.cards.mock.calls, values['cards:open'].mock.calls]).toEqual([[[{ a: 1 }]], [['a:b']]]);
});

it('answers HEAD without a body or a watch, and explains wrong arguments', () => {
  const a = vi.fn();
  const { status, body } = liveEndpoint({ ...asking('a'), method: 'HEAD' }, { a });
  expect([status, body, a.mock.calls]).toEqual([200, null, []]);
  expect(() => liveEndpoint({ a })).toThrow('expected the request first');
  const query = Object.assign(() => {}, fakeQuery().query);
  for (const a of [query, [query]])
    expect(() => liveEndpoint(asking('a'), { a })).toThrow('a function for each');
});

it('a page learns of an activation, and gets no row of the new shape', async () => {
  const definition = (versions: object) =>
    defineStateMachine({
      tables: { cards: table((card) => card.id) },
      commands: { put: (db, card) => void db.cards.put(card) },
      queries: {
        cards: (db) => db.cards.list(),
        count: (db) => db.cards.list().length,
        field(db, name: string) {
          if (!(name in db.cards.get(1))) throw new CommandRefused('no such field');
          return db.cards.get(1)[name];
        },
      },
      versions,
    });
  const options = { directory: temporaryFolder(), allowStandalone: true, secret: SECRET };
  const first = await start({ ...options, module: { machine: definition({}) } });
  await definition({}).bind(first.machine()).put({ id: 1, text: 'a' });
  await first.close();
  const machine = definition({ 2: { migrate: (db) => void db.cards.put({ id: 1, title: 'a' }) } });
  const cluster = await start({ ...options, module: { machine } });
  const board = machine.bind(cluster.machine());
  const server = createServer((_, response) =>
    sendLiveEndpoint(response, {
      cards: () => [board.cards],
      count: () => [board.count],
      field: (name) => [board.field, name],
    }),
  ).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${server.address().port}/`;
  vi.stubGlobal('document', new EventTarget());
  const ends = [];
  onTestFinished(async () => {
    for (const end of ends) end();
    vi.unstubAllGlobals();
    server.close().closeAllConnections();
    await cluster.close();
  });
  function openPage(storesOf = (live) => [live.cards(), live.count()]) {
    const onOutdated = vi.fn();
    const live = liveClient(url, { onOutdated });
    const stores = storesOf(live);
    ends.push(...stores.map((store) => store.subscribe(() => {})));
    return {
      onOutdated,
      states: () => expect.poll(() => stores.map((store) => store.get()), { timeout: 30_000 }),
    };
  }
  expect([(await fetch(url)).status, (await fetch(url, { method: 'HEAD' })).status]).toEqual([400, 200]);

  const old = openPage();
  await old.states().toMatchObject([{ isLive: true }, { isLive: true }]);
  const [refusedLater, refusedFirst] = ['text', 'title'].map((name) =>
    openPage((live) => [live.field(name)]),
  );
  await refusedLater.states().toMatchObject([{ value: 'a' }]);
  await refusedFirst.states().toMatchObject([{ failure: { status: 400 } }]);
  const plain = board.count.watch();
  await plain.next();
  const changed = plain.next();
  await using admin = connectAdmin({ members: [cluster.address], group: 'machine', secret: SECRET });
  await admin.activateVersion(2);
  const outdated = { isLive: false, failure: { isRefusal: false, status: 409 } };
  await old.states().toEqual([
    { value: [{ id: 1, text: 'a' }], ...outdated },
    { value: 1, ...outdated },
  ]);
  // A query's refusal reports the version too.
  await refusedLater.states().toMatchObject([{ value: undefined, failure: { status: 400 } }]);
  expect(refusedLater.onOutdated).toHaveBeenCalledOnce();
  await refusedFirst.states().toEqual([{ value: undefined, ...outdated }]);
  const reloaded = openPage();
  await reloaded.states().toMatchObject([{ value: [{ id: 1, title: 'a' }], isLive: true }, { isLive: true }]);
  expect([old, reloaded].map(({ onOutdated }) => onOutdated.mock.calls.length)).toEqual([1, 0]);

  // For an ordinary watch, an activation is still no change.
  await board.put({ id: 2 });
  expect((await changed).value).toBe(2);
  await plain.return();
});
