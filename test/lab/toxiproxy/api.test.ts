import { connect } from 'node:net';
import { describe, expect, it } from 'vitest';
import { createProxy, type HttpResult, startToxiproxy, TestClient, upstream } from './fixtures.ts';

const disabledProxy = { name: 'p', listen: 'localhost:0', upstream: '127.0.0.1:1', enabled: false };

describe('the Toxiproxy HTTP API', () => {
  it('returns its version with the same whitespace as the real Toxiproxy', async () => {
    const { ask: request } = await startToxiproxy();
    const { status, type, text, headers } = await request('GET', '/version');
    expect([status, type, text]).toEqual([200, 'application/json;charset=utf-8', '{"version": "2.13.0"}\n']);
    expect(headers.get('x-toxiproxy-request-id')).toMatch(/^.{20}$/);
    // The server has no idle timeout, because a client that is about to reuse the connection would fail.
    expect(headers.get('keep-alive')).toBeNull();
  });

  it('creates, lists, gets and deletes proxies', async () => {
    const { ask: request } = await startToxiproxy();
    expect((await request('GET', '/proxies')).text).toBe('{}');
    const expectedJson =
      '{"name":"b<","listen":"localhost:0","upstream":"127.0.0.1:1","enabled":false,"Logger":{},"toxics":[]}';
    const escaped = expectedJson.replace('<', '\\u003c');
    expect(await request('POST', '/proxies', { ...disabledProxy, name: 'b<' })).toMatchObject({
      status: 201,
      text: escaped,
    });
    await request('POST', '/proxies', { ...disabledProxy, name: 'a' });
    expect(Object.keys(JSON.parse((await request('GET', '/proxies')).text))).toEqual(['a', 'b<']);
    // Proxies are sorted by name as strings, as in the real Toxiproxy.
    for (const name of ['9', '10']) await request('POST', '/proxies', { ...disabledProxy, name });
    const names = [...(await request('GET', '/proxies')).text.matchAll(/"name":"([^"]+)"/g)];
    expect(names.map(([, name]) => name)).toEqual(['10', '9', 'a', 'b\\u003c']);
    expect(await request('GET', '/proxies/b%3C')).toMatchObject({ status: 200, text: escaped });
    expect(await request('DELETE', '/proxies/a')).toMatchObject({ status: 204, text: '' });
    expect((await request('GET', '/proxies/a')).status).toBe(404);
  });

  it.each([
    ['GET', '/proxies/nobody', 'proxy not found', 404],
    ['DELETE', '/proxies/nobody', 'proxy not found', 404],
    ['GET', '/proxies/p/toxics/nothing', 'toxic not found', 404],
    ['DELETE', '/proxies/p/toxics/nothing', 'toxic not found', 404],
    ['POST', '/proxies', 'proxy already exists', 409, disabledProxy],
    ['POST', '/proxies', 'missing required field: name', 400, {}],
    ['POST', '/proxies', 'missing required field: name', 400, 'null'],
    ['POST', '/proxies', 'missing required field: upstream', 400, { name: 'x' }],
    ['POST', '/proxies', 'bad request body: EOF', 400, ''],
    ['POST', '/proxies', 'bad request body: unexpected EOF', 400, '{"name":'],
    [
      'POST',
      '/proxies/p/toxics',
      'stream was invalid, can be either upstream or downstream',
      400,
      { stream: 'x' },
    ],
    [
      'POST',
      '/proxies/p/toxics',
      'stream was invalid, can be either upstream or downstream',
      400,
      { stream: '' },
    ],
    ['POST', '/proxies/p/toxics', 'invalid toxic type', 400, { type: 'down' }],
    ['POST', '/proxies/p/toxics', 'invalid toxic type', 400, { type: 'Latency' }],
    ['POST', '/proxies/p/toxics', 'invalid toxic type', 400, {}],
  ])('refuses %s %s: %s', async (method, path, error, status, body?: unknown) => {
    const { ask: request } = await startToxiproxy();
    await request('POST', '/proxies', disabledProxy);
    const answer = await request(method, path, body);
    expect(answer).toMatchObject({
      status,
      type: 'text/plain; charset=utf-8',
      text: `${JSON.stringify({ error, status })}\n`,
    });
    expect(answer.headers.get('x-content-type-options')).toBe('nosniff');
  });

  it.each([
    ['a body that is not JSON', 'nonsense'],
    ['a string in place of a boolean', { ...disabledProxy, enabled: 'yes' }],
    ['a number in place of a string', { ...disabledProxy, upstream: 7 }],
    ['an array in place of an object', []],
  ])('refuses %s', async (_description, body) => {
    const { ask: request } = await startToxiproxy();
    expect(await request('POST', '/proxies', body)).toMatchObject({
      status: 400,
      text: expect.stringMatching(/^\{"error":"bad request body: .+","status":400\}\n$/),
    });
  });

  it('rejects unknown paths, wrong methods and requests from browsers', async () => {
    const { ask: request } = await startToxiproxy();
    await request('POST', '/proxies', { ...disabledProxy, name: 'a/b' });
    const unknown = { status: 404, text: '404 page not found\n' };
    for (const path of ['/nothing', '/proxies/', '/proxies/a%2Fb', '/metrics', '/constructor'])
      expect(await request('GET', path)).toMatchObject(unknown);
    expect(await request('GET', '/reset')).toMatchObject({ status: 405, text: '' });
    expect(await request('PUT', '/proxies', {})).toMatchObject({ status: 405, text: '' });
    expect((await request('GET', '//version')).status).toBe(301);
    expect(await request('GET', '/proxies/%zz')).toMatchObject({ status: 400, text: '400 Bad Request' });
    expect(await request('GET', '/version', undefined, 'Mozilla/5.0')).toMatchObject({ status: 403 });
  });

  it('parses request fields as leniently as the real Toxiproxy', async () => {
    const { ask: request } = await startToxiproxy();
    const written =
      '{"NAME":"p","Upstream":"127.0.0.1:1","listen":"garbage","enabled":false,"more":1,"toxics":[7]} and more';
    expect(JSON.parse((await request('POST', '/proxies', written)).text)).toMatchObject({
      name: 'p',
      listen: 'garbage',
    });
    const change = async (body: unknown): Promise<object> =>
      JSON.parse((await request('PATCH', '/proxies/p', body)).text);
    expect(await change({ upstream: '', name: 'q', listen: null })).toMatchObject({
      name: 'p',
      upstream: '',
      listen: 'garbage',
    });
    expect((await request('POST', '/proxies/p', {})).status).toBe(200);
  });

  it('reports the address that a proxy listens on, or why it cannot listen', async () => {
    const { ask: request } = await startToxiproxy();
    const { address } = await upstream(() => {});
    const create = (name: string, listen?: string): Promise<HttpResult> =>
      request('POST', '/proxies', { name, upstream: address, ...(listen === undefined ? {} : { listen }) });
    const listen = async (answer: Promise<HttpResult>): Promise<string> =>
      JSON.parse((await answer).text).listen;
    expect(await listen(create('a', 'localhost:0'))).toMatch(/^(127\.0\.0\.1|\[::1\]):[1-9]\d+$/);
    expect(await listen(create('b'))).toMatch(/^(\[::\]|0\.0\.0\.0):[1-9]\d+$/);
    expect(await create('c', address)).toMatchObject({
      status: 500,
      text: `{"error":"listen tcp ${address}: bind: address already in use","status":500}\n`,
    });
    expect(await create('d', 'foo')).toMatchObject({
      status: 500,
      text: '{"error":"listen tcp: address foo: missing port in address","status":500}\n',
    });
    expect(Object.keys(JSON.parse((await request('GET', '/proxies')).text))).toEqual(['a', 'b']);
  });

  it('leaves a proxy unchanged when an update fails', async () => {
    const { ask: request } = await startToxiproxy();
    const { address } = await upstream(() => {});
    const listen = await createProxy(request);
    const before = (await request('GET', '/proxies/p')).text;
    for (const taken of [address, 'foo'])
      expect((await request('PATCH', '/proxies/p', { listen: taken })).status).toBe(500);
    expect((await request('GET', '/proxies/p')).text).toBe(before);
    await new Promise<void>((resolve, reject) => {
      const socket = connect({ host: '127.0.0.1', port: Number(listen.split(':')[1]) }, () => {
        socket.destroy();
        resolve();
      });
      socket.on('error', reject);
    });
    expect(
      JSON.parse(
        (await request('PATCH', '/proxies/p', { listen: listen.replace('127.0.0.1', 'localhost') })).text,
      ),
    ).toMatchObject({ listen });
  });

  it('POST /populate keeps existing proxies that match the request and replaces those that differ', async () => {
    const { ask: request } = await startToxiproxy();
    const { address } = await upstream(() => {});
    await request('POST', '/proxies', disabledProxy);
    await request('POST', '/proxies/p/toxics', { type: 'noop' });
    const toxics = async (): Promise<number> =>
      JSON.parse((await request('GET', '/proxies/p/toxics')).text).length;
    const created = await request('POST', '/populate', [
      { ...disabledProxy, name: 'z' },
      { ...disabledProxy, enabled: true },
    ]);
    expect(created.status).toBe(201);
    expect(JSON.parse(created.text).proxies).toMatchObject([{ name: 'z' }, { name: 'p', enabled: false }]);
    expect(await toxics()).toBe(1);
    await request('POST', '/populate', [{ ...disabledProxy, upstream: address }]);
    expect(await toxics()).toBe(0);
    expect((await request('POST', '/populate', [])).text).toBe('{"proxies":null}');
    expect(
      await request('POST', '/populate', [{ ...disabledProxy, name: 'new' }, { upstream: 'x' }]),
    ).toMatchObject({
      status: 400,
      type: 'application/json',
      text: '{"error":"missing required field: name at proxy 2","status":400,"proxies":null}',
    });
    expect((await request('GET', '/proxies/new')).status).toBe(404);
    expect(await request('POST', '/populate', '')).toMatchObject({
      status: 400,
      type: 'application/json',
      text: '{"error":"bad request body: EOF","status":400,"proxies":null}',
    });
    const partial = await request('POST', '/populate', [
      { ...disabledProxy, name: 'first' },
      { ...disabledProxy, name: 'q', listen: address, enabled: true },
    ]);
    expect([partial.status, JSON.parse(partial.text).proxies.length]).toEqual([500, 1]);
    const before = (await request('GET', '/proxies/z')).text;
    const taken = { ...disabledProxy, name: 'z', listen: address, enabled: true };
    expect((await request('POST', '/populate', [taken])).status).toBe(500);
    expect((await request('GET', '/proxies/z')).text).toBe(before);
  });

  it('identifies injected faults (toxics) by name, lists upstream ones first, and updates only their attributes and probability', async () => {
    const { ask: request } = await startToxiproxy();
    await request('POST', '/proxies', disabledProxy);
    const add = async (toxic: object): Promise<HttpResult> => request('POST', '/proxies/p/toxics', toxic);
    expect(await add({ type: 'latency', attributes: { latency: 5 } })).toMatchObject({
      status: 200,
      text: '{"attributes":{"latency":5,"jitter":0},"name":"latency_downstream","type":"latency","stream":"downstream","toxicity":1}',
    });
    expect((await add({ type: 'noop', stream: 'Upstream', attributes: null })).text).toContain(
      '"name":"noop_Upstream"',
    );
    expect(await add({ type: 'noop', stream: 'downstream', name: 'noop_Upstream' })).toMatchObject({
      status: 409,
    });
    const names = async (): Promise<string[]> =>
      JSON.parse((await request('GET', '/proxies/p/toxics')).text).map(
        (toxic: { name: string }) => toxic.name,
      );
    expect(await names()).toEqual(['noop_Upstream', 'latency_downstream']);

    const change = (body: unknown): Promise<HttpResult> =>
      request('PATCH', '/proxies/p/toxics/latency_downstream', body);
    expect(
      (await change({ attributes: { jitter: 2 }, name: 'x', stream: 'upstream', toxicity: 0.5 })).text,
    ).toBe(
      '{"attributes":{"latency":5,"jitter":2},"name":"latency_downstream","type":"latency","stream":"downstream","toxicity":0.5}',
    );
    for (const bad of ['{"attributes":{"latency":1.5}}', '{"attributes":{"latency":9,"jitter":1e2}}'])
      expect((await change(bad)).status).toBe(400);
    expect((await request('GET', '/proxies/p/toxics/latency_downstream')).text).toContain(
      '"latency":5,"jitter":2',
    );
    expect(await request('DELETE', '/proxies/p/toxics/latency_downstream')).toMatchObject({
      status: 204,
      text: '',
    });
    expect(await names()).toEqual(['noop_Upstream']);
  });

  it.each([
    ['slicer', {}],
    ['slicer', { average_size: 5, size_variation: 6 }],
  ])(
    'refuses fault (toxic) attributes on which the real Toxiproxy crashes: %s %o',
    async (type, attributes) => {
      const { ask: request } = await startToxiproxy();
      await request('POST', '/proxies', disabledProxy);
      expect((await request('POST', '/proxies/p/toxics', { type, attributes })).status).toBe(400);
      expect((await request('GET', '/proxies/p/toxics')).text).toBe('[]');
    },
  );

  it('does not block other requests while a client stalls in the middle of one', async () => {
    const { ask: request, toxiproxy } = await startToxiproxy();
    const { port, hostname } = new URL(toxiproxy.url);
    const stalled = connect({ host: hostname, port: Number(port) });
    const partialRequest =
      'POST /proxies HTTP/1.1\r\nhost: x\r\ncontent-length: 9\r\nexpect: 100-continue\r\n\r\n';
    // The 100 Continue response shows that the server has started handling the request.
    await new Promise((resolve) => stalled.once('data', resolve).write(partialRequest));
    expect((await request('POST', '/proxies', disabledProxy)).status).toBe(201);
    stalled.destroy();
  });

  it('does not block changes to other proxies while a change to one proxy is slow', async () => {
    const { ask: request } = await startToxiproxy();
    const caller = new TestClient(await createProxy(request));
    await caller.exchange('x');
    const toxic = { type: 'reset_peer', name: 't', stream: 'upstream', attributes: { timeout: 3_600_000 } };
    await request('POST', '/proxies/p/toxics', toxic);
    caller.socket.write('y');
    // This removal waits for the connection to be reset, which is due in an hour.
    request('DELETE', '/proxies/p/toxics/t').catch(() => {});
    expect((await request('POST', '/proxies', { ...disabledProxy, name: 'q' })).status).toBe(201);
    expect((await request('PATCH', '/proxies/q', {})).status).toBe(200);
  });

  it('POST /reset enables all proxies and removes their injected faults (toxics)', async () => {
    const { ask: request } = await startToxiproxy();
    await request('POST', '/proxies', disabledProxy);
    await request('POST', '/proxies/p/toxics', { type: 'noop' });
    expect(await request('POST', '/reset')).toMatchObject({ status: 204, text: '' });
    expect(JSON.parse((await request('GET', '/proxies/p')).text)).toMatchObject({
      enabled: true,
      toxics: [],
    });
  });
});
