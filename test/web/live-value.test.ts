import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { liveClient, liveValue } from 'kontiki/browser';
import { build } from 'rolldown';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { DIST } from '../service/support.ts';

const OUTAGE = { isRefusal: false, status: null };
const STREAM = { headers: { 'content-type': 'text/event-stream; charset=utf-8' } };
let page: EventTarget & { hidden: boolean };
let requests: (ReturnType<typeof requestWith> & { url: string; redirect?: string })[];

const settled = () => new Promise(setImmediate);

/** One call of `fetch`, which the test answers. */
function requestWith(
  signal: AbortSignal,
  resolve: (response: object) => void,
  reject: (error: Error) => void,
) {
  let stream: ReadableStreamDefaultController;
  const body = new ReadableStream({
    start(controller) {
      stream = controller;
    },
  });
  function breakOff() {
    reject(new TypeError('fetch failed'));
    stream.error(new TypeError('terminated'));
    return settled();
  }
  signal.addEventListener('abort', breakOff);
  let response: Response | undefined;
  return {
    signal,
    at: Date.now(),
    breakOff,
    answer(other: object) {
      resolve(other);
      return settled();
    },
    end() {
      stream.close();
      return settled();
    },
    send(chunk: string | Uint8Array) {
      response ??= new Response(body, STREAM);
      resolve(response);
      stream.enqueue(Buffer.from(chunk));
      return settled();
    },
  };
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] });
  page = Object.assign(new EventTarget(), { hidden: false });
  requests = [];
  vi.stubGlobal('document', page);
  vi.stubGlobal('fetch', async (url, { signal, redirect }) => {
    signal.throwIfAborted();
    return new Promise((resolve, reject) =>
      requests.push({ ...requestWith(signal, resolve, reject), url: decodeURIComponent(url), redirect }),
    );
  });
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

async function subscribed() {
  const store = liveValue('/total');
  const listener = vi.fn();
  const unsubscribe = store.subscribe(listener);
  await settled();
  return { ...store, listener, unsubscribe };
}

function setHidden(hidden: boolean): void {
  page.hidden = hidden;
  page.dispatchEvent(new Event('visibilitychange'));
}

it('reports its state at once and after each value, and keeps the same object otherwise', async () => {
  const { get, getInitial, listener } = await subscribed();
  expect(listener).toHaveBeenCalledExactlyOnceWith({ value: undefined, isLive: false, failure: null });
  await requests[0].send('data: 1\n\ndata: null\n\n');
  const state = get();
  expect(state).toEqual({ value: null, isLive: true, failure: null });
  await requests[0].send('event: alive\ndata:\n\n');
  expect(get()).toBe(state);
  expect(listener).toHaveBeenCalledTimes(2);
  expect(getInitial()).toBe(listener.mock.calls[0][0]);
});

it('reads an event that arrives byte by byte', async () => {
  const { get } = await subscribed();
  const value = 'Zoë 🛶\u2028\n\ndata: 1';
  for (const byte of Buffer.from(`data: ${JSON.stringify(value)}\n\n`))
    await requests[0].send(Uint8Array.of(byte));
  expect(get()).toEqual({ value, isLive: true, failure: null });
});

it('stays live through keep-alives, and notices 12 s of silence', async () => {
  const { get } = await subscribed();
  await requests[0].send('data: 1\n\n');
  for (let count = 0; count < 5; count += 1) {
    vi.advanceTimersByTime(11_999);
    await requests[0].send('event: alive\ndata:\n\n');
  }
  expect(get().isLive).toBe(true);
  vi.advanceTimersByTime(12_000);
  await settled();
  expect([get(), requests[0].signal.aborted]).toEqual([{ value: 1, isLive: false, failure: OUTAGE }, true]);
  vi.advanceTimersByTime(1000);
  await requests[1].send('data: 2\n\n');
  expect([get(), requests.length]).toEqual([{ value: 2, isLive: true, failure: null }, 2]);
});

describe('after a renewal', () => {
  async function renewed() {
    const store = await subscribed();
    await requests[0].send(':0\ndata: 1\n\n');
    store.listener.mockClear();
    await Promise.all([requests[0].send('event: renew\n:0\ndata:\n\n'), requests[0].end()]);
    return store;
  }

  it('reconnects at once, and stays live throughout', async () => {
    const { listener } = await renewed();
    expect(requests).toHaveLength(2);
    vi.advanceTimersByTime(5000);
    await requests[1].send(':0\ndata: 2\n\n');
    expect(listener.mock.calls).toEqual([[{ value: 2, isLive: true, failure: null }]]);
    expect(requests).toHaveLength(2);
  });

  it('loses its value if the route refuses the login', async () => {
    const { get } = await renewed();
    await requests[1].answer(new Response(null, { status: 401 }));
    expect(get()).toEqual({ value: undefined, isLive: false, failure: { isRefusal: true, status: 401 } });
  });
});

describe('on a slow link', () => {
  const valueAt = (ms: number) => `:${ms}\ndata: ${ms}\n\n`;
  const aliveAt = (ms: number) => `event: alive\n:${ms}\ndata:\n\n`;
  function sendAfter(ms: number, text: string) {
    vi.advanceTimersByTime(ms);
    return requests[0].send(text);
  }

  it('reconnects once its values arrive over 7 s late', async () => {
    const { get } = await subscribed();
    for (let count = 0; count <= 14; count += 1) await sendAfter(1000, valueAt(count * 500));
    expect(get().isLive).toBe(true);
    await sendAfter(1000, valueAt(7500));
    expect([get(), requests[0].signal.aborted]).toEqual([
      { value: 7500, isLive: false, failure: OUTAGE },
      true,
    ]);
    vi.advanceTimersByTime(1000);
    await requests[1].send(valueAt(0));
    expect(get()).toEqual({ value: 0, isLive: true, failure: null });
  });

  it.each(['first', 'later'])(
    'reads a %s value for a minute, and is live again only with a fresh event',
    async (which) => {
      const { get } = await subscribed();
      await requests[0].send(`${which === 'later' ? valueAt(0) : ''}:0\ndata: "`);
      for (let seconds = 5; seconds <= 60; seconds += 5) {
        await sendAfter(5000, 'x');
        expect(get()).toMatchObject({ isLive: which === 'later' && seconds < 12, failure: null });
      }
      await sendAfter(0, `"\n\n${aliveAt(5000)}`);
      expect(get()).toEqual({ value: 'x'.repeat(12), isLive: false, failure: null });
      await sendAfter(100, aliveAt(60_000));
      expect([get().isLive, requests[0].signal.aborted]).toEqual([true, false]);
    },
  );

  it('shows a large value before it skips those that have queued behind it', async () => {
    const { get } = await subscribed();
    await requests[0].send(':0\ndata: 1');
    await sendAfter(11_000, '2\n\n:100\ndata: 3');
    expect(get()).toEqual({ value: 12, isLive: false, failure: OUTAGE });
  });

  it('stays live if a route was slow to answer, or the clock of a suspended page has stopped', async () => {
    const { get, listener } = await subscribed();
    await sendAfter(11_000, valueAt(0));
    await sendAfter(5000, aliveAt(5000));
    await sendAfter(1000, valueAt(3_600_000));
    vi.setSystemTime(Date.now() + 3_600_000);
    await sendAfter(5000, valueAt(3_605_000));
    expect([get().isLive, listener.mock.calls.length, requests.length]).toEqual([true, 4, 1]);
  });

  it("recovers with one new connection if only the server's clock has stopped", async () => {
    const { get } = await subscribed();
    await requests[0].send(valueAt(0));
    const { now } = performance;
    vi.spyOn(performance, 'now').mockImplementation(() => now.call(performance) + 3_600_000);
    await sendAfter(5000, aliveAt(5000));
    expect(get().isLive).toBe(false);
    vi.advanceTimersByTime(1001);
    await requests[1].send(valueAt(0));
    expect(get().isLive).toBe(true);
  });
});

it.each([
  [
    'a redirect to another origin',
    (request) => request.answer(Response.error()),
    { isRefusal: true, status: null },
  ],
  ['an outage', (request) => request.breakOff(), OUTAGE],
])('after a network error, recognizes %s by a second request', async (_, cause, failure) => {
  const { get } = await subscribed();
  await requests[0].breakOff();
  await cause(requests[1]);
  expect(get().failure).toEqual(failure);
  vi.advanceTimersByTime(1000);
  expect(requests.map(({ redirect }) => redirect)).toEqual([undefined, 'manual', undefined]);
});

const status = (code: number) => (request) => request.answer(new Response('', { status: code }));
const login = { ok: true, status: 200, redirected: true, headers: new Headers() };

it.each([
  ['a 401', status(401), { isRefusal: true, status: 401 }],
  ['a 404', status(404), { isRefusal: true, status: 404 }],
  ['a redirect to a page', (request) => request.answer(login), { isRefusal: true, status: 200 }],
  ['a 429', status(429), { isRefusal: false, status: 429 }],
  ['a 502', status(502), { isRefusal: false, status: 502 }],
  ['a page', status(200), { isRefusal: false, status: 200 }],
  ['no answer', () => vi.advanceTimersByTime(12_000), OUTAGE],
  ['invalid JSON', (request) => request.send('data: {\n\n'), OUTAGE],
  ['a truncated value', (request) => request.send('data: 12').then(request.end), OUTAGE],
])('reports %s, and reconnects', async (_, cause, failure) => {
  const { get } = await subscribed();
  await cause(requests[0]);
  expect(get()).toEqual({ value: undefined, isLive: false, failure });
  vi.advanceTimersByTime(1000);
  expect(requests.map(({ signal }) => signal.aborted)).toEqual([true, false]);
});

it.each([
  [0, [500, 1000, 2000, 4000, 7500, 7500, 500]],
  [1, [1000, 2000, 4000, 8000, 15_000, 15_000, 1000]],
])(
  'with the random number %d, waits %j ms, as only the last stream outlasts its first value',
  async (random, expected) => {
    vi.spyOn(Math, 'random').mockReturnValue(random);
    await subscribed();
    for (const [at] of expected.entries()) {
      await requests[at].send('data: 1\n\n');
      if (at === expected.length - 1) await requests[at].send('event: alive\ndata:\n\n');
      await requests[at].end();
      vi.advanceTimersToNextTimer();
    }
    expect(requests.slice(1).map(({ at }, before) => at - requests[before].at)).toEqual(expected);
  },
);

it('holds no connection or timer while the tab is hidden', async () => {
  const { get } = await subscribed();
  await requests[0].send('data: 1\n\n');
  setHidden(true);
  await settled();
  expect(get()).toEqual({ value: 1, isLive: false, failure: null });
  expect([requests[0].signal.aborted, vi.getTimerCount()]).toEqual([true, 0]);
  setHidden(false);
  await requests[1].send('data: 2\n\n');
  expect(get().value).toBe(2);
});

it('shares one connection until the last subscription ends, even inside a listener', async () => {
  const { subscribe, unsubscribe, listener } = await subscribed();
  const again = subscribe(listener);
  const last = subscribe(({ failure }) => failure && last());
  for (const end of [unsubscribe, unsubscribe, again]) end();
  expect(requests.map(({ signal }) => signal.aborted)).toEqual([false]);
  await requests[0].answer(new Response('', { status: 502 }));
  setHidden(false);
  expect([requests.length, vi.getTimerCount()]).toEqual([1, 0]);
});

it("reports a listener's error, and goes on", async () => {
  const tasks = vi.fn();
  const { subscribe, get } = await subscribed();
  await requests[0].send('data: 1\n\n');
  vi.spyOn(globalThis, 'queueMicrotask').mockImplementationOnce(tasks).mockImplementationOnce(tasks);
  subscribe(vi.fn().mockImplementationOnce(() => JSON.parse('{')));
  expect(tasks.mock.lastCall[0]).toThrow(SyntaxError);
  await requests[0].send('data: 2\n\n');
  expect(get()).toMatchObject({ value: 2, isLive: true });
});

it('does not connect while a server renders', async () => {
  vi.stubGlobal('document', undefined);
  const { listener, unsubscribe } = await subscribed();
  unsubscribe();
  expect([listener.mock.calls.length, requests.length, vi.getTimerCount()]).toEqual([1, 0, 0]);
});

it('clears its value at a refusal, but not at an outage', async () => {
  const { get } = await subscribed();
  await requests[0].send('data: 1\n\n').then(requests[0].end);
  expect(get().value).toBe(1);
  vi.advanceTimersByTime(1000);
  await status(401)(requests[1]);
  expect(get()).toEqual({ value: undefined, isLive: false, failure: { isRefusal: true, status: 401 } });
});

it('keeps its value through an immediate remount, and then forgets it and the initial one', async () => {
  const store = liveValue('/total', { initial: 0 });
  const unsubscribe = store.subscribe(() => {});
  expect(store.get()).toBe(store.getInitial());
  await settled();
  await requests[0].send('data: 1\n\n');
  const state = store.get();
  unsubscribe();
  const again = store.subscribe(() => {});
  await settled();
  expect([store.get() === state, requests.map(({ signal }) => signal.aborted)]).toEqual([true, [false]]);
  again();
  await settled();
  expect([store.get().value, requests[0].signal.aborted, vi.getTimerCount()]).toEqual([undefined, true, 0]);
});

it('connects in a Web Worker, to an `href`, and through the given `fetch`', async () => {
  vi.stubGlobal('document', undefined);
  vi.stubGlobal('importScripts', () => {});
  liveValue({ href: '/total' }, { fetch: (url, init) => fetch(`${url}?token`, init) }).subscribe(() => {});
  await settled();
  expect(requests.map(({ url }) => url)).toEqual(['/total?token']);
});

describe('a client', () => {
  const event = (head: number[], value: unknown = null, ms = 0) =>
    `event: ${JSON.stringify(head)}\n:${ms}\ndata: ${JSON.stringify(value)}\n\n`;
  const result = (at: number, value: unknown, ms = 0) => event([at, 200, 7, 1], value, ms);
  const live = (value: unknown) => ({ value, isLive: true, failure: null });

  async function watching(inputs: unknown[], options = {}) {
    const client = liveClient('/values', options);
    const stores = inputs.map((input) => client.cards(input));
    const ends = stores.map((store) => store.subscribe(() => {}));
    await settled();
    return { client, ends, states: () => stores.map((store) => store.get()) };
  }

  it('lists each value once, in one request', async () => {
    const { states, client } = await watching(['a', undefined, 'a', { b: '&' }]);
    expect(requests.map(({ url }) => url)).toEqual(['/values?v=cards:"a"&v=cards:&v=cards:{"b":"&"}']);
    await requests[0].send(result(2, 3) + result(0, 1) + result(1, 2));
    expect(states()).toEqual([1, 2, 1, 3].map(live));
    expect(client.cards('a', { initial: 9 }).get()).toBe(states()[0]);
    expect(await client).toBe(client);
  });

  it('keeps its stores live while the list changes, but only for 12 s without their values', async () => {
    const { client, states, ends } = await watching(['a', 'b', 'c']);
    await requests[0].send(result(0, 1) + result(1, 2) + result(2, 3));
    ends[0]();
    client.stats().subscribe(() => {});
    await settled();
    expect([requests[0].signal.aborted, requests[1].url]).toEqual([
      true,
      '/values?v=cards:"b"&v=cards:"c"&v=stats:',
    ]);
    vi.advanceTimersByTime(11_000);
    expect(states().slice(1)).toEqual([live(2), live(3)]);
    await requests[1].send(result(0, 4));
    vi.advanceTimersByTime(1000);
    expect(states().slice(1)).toEqual([live(4), { ...live(3), isLive: false }]);
  });

  it('fails only a refused store, and asks again with growing delays while the others stay live', async () => {
    vi.spyOn(Math, 'random').mockReturnValue(1);
    const { states } = await watching(['a', 'b']);
    await requests[0].send(result(0, 1) + result(1, 2));
    for (const [at, delayMs] of [1000, 2000, 4000].entries()) {
      await requests[at].send(result(0, 1) + event([1, 403]));
      await requests[at].send(result(0, 5));
      vi.advanceTimersByTime(delayMs - 1);
      expect(requests).toHaveLength(at + 1);
      vi.advanceTimersByTime(1);
      expect(states()).toEqual([
        live(5),
        { value: undefined, isLive: false, failure: { isRefusal: true, status: 403 } },
      ]);
    }
    await requests[3].send(result(0, 5) + result(1, 6));
    vi.advanceTimersByTime(11_000);
    expect([states(), requests.length]).toEqual([[live(5), live(6)], 4]);
  });

  it('reads all first values on a slow link, although one has failed and they are late', async () => {
    const { states } = await watching(['a', 'b', 'c']);
    await requests[0].send(event([0, 403]));
    for (const at of [1, 2]) {
      vi.advanceTimersByTime(10_000);
      await requests[0].send(result(at, at));
    }
    expect([states().map(({ value }) => value), requests.length]).toEqual([[undefined, 1, 2], 1]);
  });

  it('withholds the values of a later version, but not those of a group with another version', async () => {
    const onOutdated = vi.fn();
    const { states } = await watching(['a', 'b'], { onOutdated });
    await requests[0].send(result(0, 1) + event([1, 200, 8, 2], 2));
    expect([states(), onOutdated.mock.calls]).toEqual([[live(1), live(2)], []]);
    for (const value of [3, 4]) await requests[0].send(event([0, 200, 7, 2], value));
    expect(states()).toEqual([
      { value: 1, isLive: false, failure: { isRefusal: false, status: 409 } },
      live(2),
    ]);
    expect(onOutdated).toHaveBeenCalledOnce();
  });

  it('learns the version in a tab that opens hidden, and then disconnects', async () => {
    page.hidden = true;
    const { states } = await watching(['a']);
    await requests[0].send(result(0, 1));
    expect([requests[0].signal.aborted, vi.getTimerCount()]).toEqual([true, 0]);
    setHidden(false);
    await requests[1].send(event([0, 200, 7, 2], 2));
    expect(states()).toMatchObject([{ value: 1, failure: { status: 409 } }]);
  });

  it('stays connected in a hidden tab until each value has answered, because a refusal may have no version', async () => {
    page.hidden = true;
    const { states } = await watching(['a', 'b']);
    await requests[0].send(event([0, 403]));
    expect(requests[0].signal.aborted).toBe(false);
    await requests[0].send(result(1, 1));
    expect([requests[0].signal.aborted, vi.getTimerCount()]).toEqual([true, 0]);
    setHidden(false);
    await requests[1].send(event([1, 200, 7, 2], 2));
    expect(states()[1]).toMatchObject({ value: 1, failure: { status: 409 } });
  });

  it('counts an apostrophe as the three characters that a browser sends for it', async () => {
    const { states } = await watching(["'".repeat(2000), "'".repeat(1900)]);
    expect(states().map(({ failure }) => failure?.status)).toEqual([414, undefined]);
  });

  it('fails only the stores beyond its limits', async () => {
    const { states } = await watching(['x'.repeat(6000), ...Array(101).keys()]);
    const failed = states().flatMap(({ failure }, at) => (failure?.status === 414 ? [at] : []));
    expect([failed, requests[0].url.split('&').length]).toEqual([[0, 101], 100]);
  });

  it("does not give one user's initial value to another while a server renders", () => {
    vi.stubGlobal('document', undefined);
    const [client, listener] = [liveClient('/values'), vi.fn()];
    for (const initial of ['Ada', 'Bob']) client.name(undefined, { initial }).subscribe(listener);
    expect(listener.mock.calls.map(([{ value }]) => value)).toEqual(['Ada', 'Bob']);
  });
});

it('is one file without imports, of less than 3 kB when minified', async () => {
  const input = join(DIST, 'src/browser/index.js');
  expect(readFileSync(input, 'utf8')).not.toMatch(/^import |^export .* from /m);
  const { output } = await build({ input, platform: 'browser', write: false, output: { minify: true } });
  expect(Buffer.byteLength(output[0].code)).toBeLessThan(3000);
});
