import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { liveValue } from 'kontiki/browser';
import { build } from 'rolldown';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { DIST } from '../service/support.ts';

const OUTAGE = { isRefusal: false, status: null };
const STREAM = { headers: { 'content-type': 'text/event-stream; charset=utf-8' } };
let page: EventTarget & { hidden: boolean };
let requests: ReturnType<typeof requestWith>[];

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
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
  page = Object.assign(new EventTarget(), { hidden: false });
  requests = [];
  vi.stubGlobal('document', page);
  vi.stubGlobal(
    'fetch',
    (_, { signal }) => new Promise((resolve, reject) => requests.push(requestWith(signal, resolve, reject))),
  );
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

function subscribed() {
  const store = liveValue('/total');
  const listener = vi.fn();
  return { ...store, listener, unsubscribe: store.subscribe(listener) };
}

function setHidden(hidden: boolean): void {
  page.hidden = hidden;
  page.dispatchEvent(new Event('visibilitychange'));
}

it('reports its state at once and after each value, and keeps the same object otherwise', async () => {
  const { get, getInitial, listener } = subscribed();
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
  const { get } = subscribed();
  const value = 'Zoë 🛶\u2028\n\ndata: 1';
  for (const byte of Buffer.from(`data: ${JSON.stringify(value)}\n\n`))
    await requests[0].send(Uint8Array.of(byte));
  expect(get()).toEqual({ value, isLive: true, failure: null });
});

it('stays live through keep-alives, and notices 12 s of silence', async () => {
  const { get } = subscribed();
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

const status = (code: number) => (request) => request.answer(new Response('', { status: code }));
const login = { ok: true, status: 200, redirected: true, headers: new Headers() };

it.each([
  ['a 401', status(401), { isRefusal: true, status: 401 }],
  ['a 404', status(404), { isRefusal: true, status: 404 }],
  ['a redirect to a page', (request) => request.answer(login), { isRefusal: true, status: 200 }],
  ['a 429', status(429), { isRefusal: false, status: 429 }],
  ['a 502', status(502), { isRefusal: false, status: 502 }],
  ['a page', status(200), { isRefusal: false, status: 200 }],
  ['a network error', (request) => request.breakOff(), OUTAGE],
  ['no answer', () => vi.advanceTimersByTime(12_000), OUTAGE],
  ['invalid JSON', (request) => request.send('data: {\n\n'), OUTAGE],
  ['a truncated value', (request) => request.send('data: 12').then(request.end), OUTAGE],
])('reports %s, and reconnects', async (_, cause, failure) => {
  const { get } = subscribed();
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
    subscribed();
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
  const { get } = subscribed();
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
  const { subscribe, unsubscribe, listener } = subscribed();
  const again = subscribe(listener);
  const last = subscribe(({ failure }) => failure && last());
  for (const end of [unsubscribe, unsubscribe, again]) end();
  expect(requests.map(({ signal }) => signal.aborted)).toEqual([false]);
  await requests[0].breakOff();
  setHidden(false);
  expect([requests.length, vi.getTimerCount()]).toEqual([1, 0]);
});

it("reports a listener's error, and goes on", async () => {
  const tasks = vi.fn();
  const { subscribe, get } = subscribed();
  await requests[0].send('data: 1\n\n');
  vi.spyOn(globalThis, 'queueMicrotask').mockImplementationOnce(tasks);
  subscribe(vi.fn().mockImplementationOnce(() => JSON.parse('{')));
  expect(tasks.mock.calls[0][0]).toThrow(SyntaxError);
  await requests[0].send('data: 2\n\n');
  expect(get()).toMatchObject({ value: 2, isLive: true });
});

it('does not connect while a server renders', () => {
  vi.stubGlobal('document', undefined);
  const { listener, unsubscribe } = subscribed();
  unsubscribe();
  expect([listener.mock.calls.length, requests.length, vi.getTimerCount()]).toEqual([1, 0, 0]);
});

it('is one file without imports, of less than 2 kB when minified', async () => {
  const input = join(DIST, 'src/browser/index.js');
  expect(readFileSync(input, 'utf8')).not.toMatch(/^import |^export .* from /m);
  const { output } = await build({ input, platform: 'browser', write: false, output: { minify: true } });
  expect(Buffer.byteLength(output[0].code)).toBeLessThan(2000);
});
