import { getEventListeners, once } from 'node:events';
import { createServer, get, type RequestListener } from 'node:http';
import { connect, createServer as createHttp2Server } from 'node:http2';
import { text } from 'node:stream/consumers';
import Fastify from 'fastify';
import { Closed, CommandRefused, InvalidOptions } from 'kontiki';
import { type Service, start } from 'kontiki/service';
import { eventStream, sendEventStream } from 'kontiki/web';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { boxMachine, fakeQuery, readerOf, recordingLogger, withoutTimes } from './support.ts';

describe('a stream', () => {
  beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }));
  afterEach(() => void vi.useRealTimers());

  async function opened(options = {}, first: unknown = 1) {
    const fake = fakeQuery();
    const opening = eventStream(fake.query, 'input', options);
    await fake.emit(first);
    const response = await opening;
    return { ...fake, response, next: readerOf(response) };
  }

  it('has headers that keep proxies from buffering, and gives its watch a timeout', async () => {
    const { response, query } = await opened();
    expect(Object.fromEntries(response.headers)).toMatchObject({
      'content-type': 'text/event-stream',
      'cache-control': 'no-store, no-transform',
      'x-accel-buffering': 'no',
    });
    expect(query.watch).toHaveBeenCalledWith('input', { timeoutMs: 5000 });
    expect((await opened({ timeoutMs: 9 })).query.watch).toHaveBeenCalledWith('input', { timeoutMs: 9 });
  });

  it('sends a keep-alive every 5 s, without asking its idle watch again', async () => {
    const { next, watch, emit } = await opened();
    await next();
    for (let count = 0; count < 30; count += 1) {
      const event = next();
      await vi.advanceTimersByTimeAsync(5000);
      expect(await event).toBe('event: alive\ndata:\n\n');
    }
    expect([watch.next.mock.calls.length, vi.getTimerCount()]).toEqual([2, 1]);
    await emit('a\n\ndata: b');
    expect(await next()).toBe('data: "a\\n\\ndata: b"\n\n');
  });

  it('gives each event the time at which it began, and counts the keep-alive from there', async () => {
    const { query, emit } = fakeQuery();
    const opening = eventStream(query);
    await emit(1);
    const reader = (await opening).body.getReader();
    const next = async () => Buffer.from((await reader.read()).value).toString();
    expect(await next()).toBe(':0\ndata: 1\n\n');
    await emit('x'.repeat(70_000));
    await vi.advanceTimersByTimeAsync(3000);
    expect(await next()).toMatch(/^:3000\ndata: "x+$/);
    await vi.advanceTimersByTimeAsync(4000);
    expect(await next()).toMatch(/^x+"\n\n$/);
    const keepAlive = next();
    await vi.advanceTimersByTimeAsync(5000);
    expect(await keepAlive).toBe('event: alive\n:8000\ndata:\n\n');
  });

  it.each([
    [{ odd: new Map([[1, 2]]) }, 'result.odd is an instance of a class'],
    [[new Date(Number.NaN)], 'result[0] is an invalid date'],
    [{ odd() {} }, 'result.odd is a function'],
  ])('refuses and logs %o of a wrapped watch, but omits an undefined field', async (value, problem) => {
    const { logger, lines } = recordingLogger();
    const { next, emit } = await opened({ logger }, { absent: undefined, kept: 1 });
    expect(await next()).toBe('data: {"kept":1}\n\n');
    await emit(value);
    expect([await next(), lines]).toEqual([undefined, [expect.stringContaining(problem)]]);
    await expect(opened({ logger }, value)).rejects.toThrow(TypeError);
  });

  it('lets a slow reader skip to the latest value', async () => {
    const { next, emit } = await opened();
    for (const value of [2, 3, 4]) await emit(value);
    expect([await next(), await next()]).toEqual(['data: 1\n\n', 'data: 4\n\n']);
  });

  it.each(['cancel', 'signal', 'failure', 'close', 'neglect'])(
    'releases its watch, timer and listener after a %s, and logs only a failure',
    async (cause) => {
      const [stop, { logger, lines }] = [new AbortController(), recordingLogger()];
      const { next, watch, fail } = await opened({ signal: stop.signal, logger });
      await next();
      const pending = cause === 'neglect' ? vi.advanceTimersByTimeAsync(60_000).then(next) : next();
      if (cause === 'cancel') await next.cancel();
      if (cause === 'signal') stop.abort();
      if (cause === 'failure') await fail(new Error('cut off'));
      if (cause === 'close') await fail(new Closed());
      expect(await pending).toBeUndefined();
      expect(watch.return).toHaveBeenCalledOnce();
      expect([vi.getTimerCount(), getEventListeners(stop.signal, 'abort')]).toEqual([0, []]);
      expect(lines).toEqual(cause === 'failure' ? ['an event stream has ended: cut off'] : []);
    },
  );

  it('ends the watch of a response that is never read', async () => {
    const { watch } = await opened();
    await vi.advanceTimersByTimeAsync(60_000);
    expect(watch.return).toHaveBeenCalled();
  });

  it('stays open for a reader that needs minutes for one large value', async () => {
    const value = 'é'.repeat(200_000);
    const fake = fakeQuery();
    const opening = eventStream(fake.query);
    await fake.emit(value);
    const reader = (await opening).body.getReader();
    const chunks: Uint8Array[] = [];
    while (chunks.at(-1)?.at(-1) !== 10) {
      await vi.advanceTimersByTimeAsync(59_000);
      chunks.push((await reader.read()).value);
    }
    expect(chunks.length).toBeGreaterThan(5);
    expect(withoutTimes(Buffer.concat(chunks).toString())).toBe(`data: "${value}"\n\n`);
    expect(fake.watch.return).not.toHaveBeenCalled();
  });

  it.each(['idle', 'busy'])('ends with a renewal after four to five minutes, if it is %s', async (kind) => {
    const { next, emit, watch } = await opened();
    const beganAt = performance.now();
    let last: string;
    for (let chunk = await next(); chunk !== undefined;) {
      last = chunk;
      const reading = next();
      if (!last.includes('renew')) await vi.advanceTimersByTimeAsync(5000);
      if (kind === 'busy') await emit(performance.now());
      chunk = await reading;
    }
    expect(last).toBe('event: renew\ndata:\n\n');
    expect(performance.now() - beganAt).toBeGreaterThanOrEqual(240_000);
    expect(performance.now() - beganAt).toBeLessThanOrEqual(310_000);
    expect(watch.return).toHaveBeenCalled();
  });

  it('gives a slow reader the values from before its age, and no later one', async () => {
    const { next, emit } = await opened({}, 'x'.repeat(7 * 65_536));
    await emit('early');
    let text = '';
    for (let chunk = ''; chunk !== undefined; chunk = await next()) {
      text += chunk;
      await vi.advanceTimersByTimeAsync(59_000);
      if (text.length > 5 * 65_536) await emit('late');
    }
    expect(text.slice(-50)).toMatch(/x"\n\ndata: "early"\n\nevent: renew\ndata:\n\n$/);
  });

  it('is empty if its signal aborts before the first value', async () => {
    const stop = new AbortController();
    const opening = eventStream(fakeQuery().query, undefined, { signal: stop.signal });
    stop.abort();
    expect(await (await opening).text()).toBe('');
    expect(vi.getTimerCount()).toBe(0);
  });

  it('logs the common failure of many streams once', async () => {
    const { logger, lines } = recordingLogger();
    for (let count = 0; count < 3; count += 1) await (await opened({ logger })).fail(new Error('cut off'));
    expect(lines).toHaveLength(1);
  });

  it('explains wrong arguments', async () => {
    const { query } = fakeQuery();
    await expect(eventStream(Promise.resolve(1))).rejects.toThrow('without calling it');
    await expect(eventStream(query, undefined, { timeout: 1 })).rejects.toThrow(InvalidOptions);
    await expect(eventStream(query, { signal: AbortSignal.abort() })).rejects.toThrow('Pass undefined');
    await expect(sendEventStream({ raw: {} }, query)).rejects.toThrow('In Fastify, return');
    expect(query.watch).not.toHaveBeenCalled();
  });
});

async function listening(listener?: RequestListener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, 'listening');
  return { server, url: `http://127.0.0.1:${server.address().port}` };
}

describe("the stream of a service's query", () => {
  const machine = boxMachine();
  let cluster: Service;
  let box: ReturnType<typeof machine.bind>;
  beforeAll(async () => {
    cluster = await start({ temporary: true, module: { machine } });
    box = machine.bind(cluster.machine());
  });
  afterAll(() => cluster.close());

  it('sends a date as text, and serializes a value once for all viewers', async () => {
    await box.put(0);
    const readers = await Promise.all(
      [1, 2, 3].map(async () => (await eventStream(box.content)).body.getReader()),
    );
    for (const reader of readers) await reader.read();
    const stringify = vi.spyOn(JSON, 'stringify');
    onTestFinished(() => stringify.mockRestore());
    await box.put({ at: new Date(0), absent: undefined });
    const chunks = await Promise.all(readers.map(async (reader) => (await reader.read()).value));
    expect(stringify.mock.calls.filter(([value]) => value?.at instanceof Date)).toHaveLength(1);
    for (const chunk of chunks)
      expect(withoutTimes(Buffer.from(chunk).toString())).toBe('data: {"at":"1970-01-01T00:00:00.000Z"}\n\n');
    for (const reader of readers) await reader.cancel();
  });

  it.each([
    [undefined, 'result is undefined'],
    [[1, undefined], 'result[1] is undefined'],
    [{ rows: [{ mean: Number.NaN }] }, 'result.rows[0].mean is NaN'],
    [{ least: -Infinity }, 'result.least is -Infinity'],
    [{ id: 2n ** 70n }, 'result.id is a bigint'],
    [{ photo: Buffer.from('a') }, 'result.photo is bytes'],
  ])('refuses and logs %o, as a later value and as the first', async (value, problem) => {
    const { logger, lines } = recordingLogger();
    await box.put(null);
    const next = readerOf(await eventStream(box.content, undefined, { logger }));
    expect(await next()).toBe('data: null\n\n');
    await box.put(value);
    expect(await next()).toBeUndefined();
    expect(lines).toEqual([expect.stringContaining(problem)]);
    await expect(eventStream(box.content, undefined, { logger })).rejects.toThrow(problem);
  });

  it.each(['map', 'date'] as const)(
    'logs a %s that is not data as a TypeError, and not a refusal',
    async (kind) => {
      const [first, later] = [recordingLogger(), recordingLogger()];
      await box.put(null);
      const next = readerOf(await eventStream(box.odd, kind, { logger: later.logger }));
      await next();
      await box.put(1);
      expect(await next()).toBeUndefined();
      await expect(eventStream(box.odd, kind, { logger: first.logger })).rejects.toThrow(TypeError);
      for (const { lines } of [first, later])
        expect(lines).toEqual([
          expect.stringMatching(/^the query's result cannot be sent as JSON: result.odd is an in/),
        ]);
    },
  );

  it('lets the route choose the status of a refusal, and ends silently on a later one', async () => {
    const { logger, lines } = recordingLogger();
    await box.put('a');
    await expect(eventStream(box.matching, 'b')).rejects.toThrow(CommandRefused);
    const { url } = await listening((request, response) =>
      sendEventStream(response, box.matching, request.url.slice(1), { logger }).catch(() =>
        response.writeHead(404).end(),
      ),
    );
    expect((await fetch(`${url}/b`)).status).toBe(404);
    const stream = await fetch(`${url}/a`);
    await box.put('b');
    expect(withoutTimes(await stream.text())).toBe('data: "a"\n\n');
    expect(lines).toEqual([]);
  });

  it('works in Fastify in both forms', async () => {
    await box.put(7);
    const stop = new AbortController();
    const app = Fastify({ forceCloseConnections: true });
    onTestFinished(() => app.close());
    app.get('/raw', (_, reply) =>
      sendEventStream(reply.raw, box.content, undefined, { signal: stop.signal }),
    );
    app.get('/standard', () => eventStream(box.content, undefined, { signal: stop.signal }));
    const url = await app.listen({ port: 0, host: '127.0.0.1' });
    const streams = [await fetch(`${url}/raw`), await fetch(`${url}/standard`)];
    stop.abort();
    for (const stream of streams) expect(withoutTimes(await stream.text())).toBe('data: 7\n\n');
  });
});

describe('`sendEventStream`', () => {
  async function requested(method = 'GET') {
    const { server, url } = await listening();
    const viewer = get(url, { method }).on('error', () => {});
    const [, response] = await once(server, 'request');
    return { viewer, response, ...fakeQuery() };
  }

  it.each(['before the call', 'before the first value', 'later'])(
    'ends the watch of a browser that leaves %s',
    async (when) => {
      const { viewer, response, query, watch, emit } = await requested();
      if (when === 'before the call') await Promise.all([once(response, 'close'), viewer.destroy()]);
      const sending = sendEventStream(response, query);
      if (when === 'later') await emit(1);
      viewer.destroy();
      await sending;
      expect(watch.return).toHaveBeenCalled();
    },
  );

  it.each(['before the call', 'later'])(
    'warns of nothing on HTTP/2, and notices a browser that leaves %s',
    async (when) => {
      const warn = vi.spyOn(process, 'emitWarning');
      const server = createHttp2Server().listen(0, '127.0.0.1');
      await once(server, 'listening');
      const session = connect(`http://127.0.0.1:${server.address().port}`);
      onTestFinished(() => {
        warn.mockRestore();
        session.destroy();
        server.close();
      });
      const viewer = session.request();
      const [, response] = await once(server, 'request');
      const { query, watch, emit } = fakeQuery();
      if (when === 'before the call') await Promise.all([once(response, 'close'), viewer.destroy()]);
      const sending = sendEventStream(response, query);
      if (when === 'later') await Promise.all([once(viewer, 'data'), emit(1)]);
      viewer.destroy();
      await sending;
      expect([watch.return.mock.calls.length, warn.mock.calls]).toEqual([1, []]);
    },
  );

  it('closes a stalled HTTP/2 response at its end', async () => {
    const server = createHttp2Server().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const session = connect(`http://127.0.0.1:${server.address().port}`);
    onTestFinished(() => {
      session.destroy();
      server.close();
    });
    const viewer = session.request().on('error', () => {});
    const [, response] = await once(server, 'request');
    const [{ query, emit }, stop] = [fakeQuery(), new AbortController()];
    const sending = sendEventStream(response, query, undefined, { signal: stop.signal });
    await Promise.all([once(viewer, 'response'), emit('x'.repeat(500_000))]);
    stop.abort();
    await sending;
    expect(response.stream.destroyed).toBe(true);
  });

  it('answers HEAD at once', async () => {
    const { viewer, response, query, watch, emit } = await requested('HEAD');
    const [[answer]] = await Promise.all([
      once(viewer, 'response'),
      sendEventStream(response, query),
      emit(1),
    ]);
    expect([answer.headers['content-type'], await text(answer)]).toEqual(['text/event-stream', '']);
    expect(watch.return).toHaveBeenCalled();
  });

  it('buffers no values for a browser that does not read, and disconnects it at the end', async () => {
    const { viewer, response, query, emit } = await requested();
    viewer.on('response', (answer) => answer.on('error', () => {}));
    const stop = new AbortController();
    const sending = sendEventStream(response, query, undefined, { signal: stop.signal });
    for (let count = 0; count < 50; count += 1) await emit(String(count).padEnd(100_000));
    expect(response.writableLength).toBeLessThan(100_000);
    stop.abort();
    await sending;
    expect(response.destroyed).toBe(true);
  });
});
