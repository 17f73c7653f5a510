import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { gate } from '../../support/waiting.ts';
import { createProxy, echo, startToxiproxy, TestClient, upstream } from './fixtures.ts';

/** Starts a Toxiproxy server with one proxy in front of an echo server, and adds the given toxic. */
async function withToxic(type: string, attributes: object, more: object = {}, random?: () => number) {
  const { ask: request, toxiproxy } = await startToxiproxy(random);
  const listen = await createProxy(request);
  const toxic = { type, attributes, stream: 'upstream', name: 't', ...more };
  expect((await request('POST', '/proxies/p/toxics', toxic)).status).toBe(200);
  return { ask: request, listen, toxiproxy };
}

/** Opens a connection under an upstream `reset_peer` toxic, and awaits the server's greeting. Every draw is 0.5. */
async function greetedUnderReset(toxicity: number) {
  const { ask: request } = await startToxiproxy(() => 0.5);
  const listen = await createProxy(request, (socket) => void socket.resume().write('hello'));
  const toxic = { type: 'reset_peer', attributes: { timeout: 100 }, stream: 'upstream', name: 't', toxicity };
  await request('POST', '/proxies/p/toxics', toxic);
  const client = new TestClient(listen);
  await once(client.socket, 'data');
  return { ask: request, client };
}

describe('injected network faults (toxics)', () => {
  it('the `latency` toxic delays each chunk, and two such toxics add up', async () => {
    const { ask: request, listen } = await withToxic('latency', { latency: 60 });
    const client = new TestClient(listen);
    const one = await client.exchange('a');
    expect((client.chunks[0]?.atMs ?? 0) - one).toBeGreaterThanOrEqual(59);
    await request('POST', '/proxies/p/toxics', {
      type: 'latency',
      attributes: { latency: 60 },
      stream: 'upstream',
      name: 'u',
    });
    const two = await client.exchange('b');
    expect((client.chunks[1]?.atMs ?? 0) - two).toBeGreaterThanOrEqual(119);
  });

  it('the `latency` toxic releases delayed data immediately when it is changed or removed', async () => {
    const { ask: request, listen } = await withToxic('latency', { latency: 3_600_000 });
    const client = new TestClient(listen);
    client.socket.write('a');
    // Repeat the update, because the first one may arrive before the chunk does.
    while (client.text === '') await request('PATCH', '/proxies/p/toxics/t', {});
    client.socket.write('b');
    await request('DELETE', '/proxies/p/toxics/t');
    await client.received(2);
    expect(client.text).toBe('ab');
  });

  it('the `bandwidth` toxic limits the rate in KB/s', async () => {
    const { listen } = await withToxic('bandwidth', { rate: 10 });
    const client = new TestClient(listen);
    const sentAt = await client.exchange('x'.repeat(3_000));
    expect((client.chunks.at(-1)?.atMs ?? 0) - sentAt).toBeGreaterThanOrEqual(295);
  });

  it('the `bandwidth` toxic releases the data that it holds when its rate is set to 0', async () => {
    const { ask: request, listen } = await withToxic('bandwidth', { rate: 1 });
    const client = new TestClient(listen);
    client.socket.write('x'.repeat(1_000_000));
    await client.received(1);
    await request('PATCH', '/proxies/p/toxics/t', { attributes: { rate: 0 } });
    await client.received(1_000_000);
    expect(client.text).toHaveLength(1_000_000);
  });

  it('the `slow_close` toxic delays the close of a connection but not its data', async () => {
    const { ask: request } = await startToxiproxy();
    const listen = await createProxy(request, (socket) => socket.end('bye'));
    await request('POST', '/proxies/p/toxics', { type: 'slow_close', attributes: { delay: 100 } });
    const client = new TestClient(listen);
    await client.received(3);
    const { how, atMs } = await client.ended;
    expect(how).toBe('end');
    expect(atMs - (client.chunks[0]?.atMs ?? 0)).toBeGreaterThanOrEqual(90);
  });

  it('the `slow_close` toxic delays closing the client connection after the upstream server closed, even if the client keeps sending', async () => {
    const { ask: request } = await startToxiproxy();
    const listen = await createProxy(request, (socket) => socket.once('data', () => socket.destroy()));
    await request('POST', '/proxies/p/toxics', { type: 'slow_close', attributes: { delay: 300 } });
    const client = new TestClient(listen);
    const sentAt = performance.now();
    const sending = setInterval(() => client.socket.write('x'), 10);
    const { atMs } = await client.ended;
    clearInterval(sending);
    expect(atMs - sentAt).toBeGreaterThanOrEqual(299);
  });

  it('the `timeout` toxic discards all data, and closes the connection once it has been idle', async () => {
    const { listen } = await withToxic('timeout', { timeout: 80 });
    const client = new TestClient(listen);
    const beganAt = performance.now();
    for (let count = 0; count < 5; count += 1) {
      client.socket.write('x');
      await new Promise((resolve) => setTimeout(resolve, 25));
    }
    const { atMs } = await client.ended;
    expect(atMs - beganAt).toBeGreaterThanOrEqual(175);
    expect(client.text).toBe('');
  });

  it.each(['/proxies/p/toxics/t', '/reset'])(
    'the timeout toxic with a timeout of 0 keeps a connection open until the toxic is removed through %s',
    async (path) => {
      const { ask: request } = await startToxiproxy();
      const [upstreamConnected, onUpstreamConnection] = gate();
      const listen = await createProxy(request, () => onUpstreamConnection());
      const toxic = { type: 'timeout', attributes: { timeout: 0 }, stream: 'upstream', name: 't' };
      await request('POST', '/proxies/p/toxics', toxic);
      const client = new TestClient(listen);
      client.socket.write('x');
      await upstreamConnected;
      await new Promise((resolve) => setTimeout(resolve, 50));
      expect(client.socket.destroyed).toBe(false);
      await request(path === '/reset' ? 'POST' : 'DELETE', path);
      expect((await client.ended).how).toBe('end');
      expect(client.text).toBe('');
    },
  );

  it('the `reset_peer` toxic resets a connection `timeout` ms after its first data, and leaves an idle one open', async () => {
    const { listen } = await withToxic('reset_peer', { timeout: 50 });
    const silent = new TestClient(listen);
    const client = new TestClient(listen);
    const sentAt = performance.now();
    client.socket.write('x');
    const { how, atMs } = await client.ended;
    expect(how).toBe('ECONNRESET');
    expect(atMs - sentAt).toBeGreaterThanOrEqual(49);
    expect(silent.socket.destroyed).toBe(false);
  });

  it.each([
    ['has a toxicity of 0', 0, null],
    ['was not drawn', 0.4, null],
    ['was drawn, and then set to a toxicity of 0', 1, 0],
  ])('a connection closes normally if its `reset_peer` toxic %s', async (_, toxicity, later) => {
    const { ask: request, client } = await greetedUnderReset(toxicity);
    if (later !== null) await request('PATCH', '/proxies/p/toxics/t', { toxicity: later });
    await request('DELETE', '/proxies/p');
    expect((await client.ended).how).toBe('end');
  });

  it('the `reset_peer` toxic resets an open connection once its toxicity is raised from 0', async () => {
    const { ask: request, client } = await greetedUnderReset(0);
    await request('PATCH', '/proxies/p/toxics/t', { toxicity: 1 });
    client.socket.write('x');
    expect((await client.ended).how).toBe('ECONNRESET');
  });

  it.each(['PATCH', 'DELETE'])(
    'a reset that is in progress is completed despite a %s of its toxic',
    async (method) => {
      const { ask: request, client } = await greetedUnderReset(1);
      client.socket.write('x');
      await new Promise((resolve) => setTimeout(resolve, 20));
      await request(method, '/proxies/p/toxics/t', method === 'PATCH' ? { toxicity: 0 } : undefined);
      expect((await client.ended).how).toBe('ECONNRESET');
    },
  );

  it.each([
    ['latency', 'latency'],
    ['reset_peer', 'timeout'],
    ['timeout', 'timeout'],
  ])('%s with a delay of more than a month does not fire immediately', async (type, attribute) => {
    const { listen } = await withToxic(type, { [attribute]: 3_000_000_000 });
    const client = new TestClient(listen);
    client.socket.write('x');
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect([client.text, client.socket.destroyed]).toEqual(['', false]);
  });

  it('the `reset_peer` toxic closes a connection that was already open when it was added, and a request to remove the toxic waits for that close', async () => {
    const { ask: request } = await startToxiproxy();
    const listen = await createProxy(request);
    const client = new TestClient(listen);
    await client.exchange('a');
    await request('POST', '/proxies/p/toxics', {
      type: 'reset_peer',
      attributes: { timeout: 100 },
      stream: 'upstream',
      name: 't',
    });
    const sentAt = performance.now();
    client.socket.write('b');
    await new Promise((resolve) => setTimeout(resolve, 20));
    await request('DELETE', '/proxies/p/toxics/t');
    expect(performance.now() - sentAt).toBeGreaterThanOrEqual(99);
    expect((await client.ended).how).toBe('end');
  });

  it.each([{ rate: -1 }, { rate: 0 }, {}])(
    'the `bandwidth` toxic sets no limit with the attributes %j',
    async (attributes) => {
      const client = new TestClient((await withToxic('bandwidth', attributes)).listen);
      await client.exchange('abc');
      expect(client.text).toBe('abc');
    },
  );

  it('the `packet_loss` toxic drops a chunk more readily after a dropped one', async () => {
    const draws = [];
    const attributes = { loss_rate: 0.25, correlation: 0.5 };
    const client = new TestClient(
      (await withToxic('packet_loss', attributes, {}, () => draws.pop() ?? 0.9)).listen,
    );
    await client.exchange('<');
    for (const [letter, draw] of Object.entries({ a: 0.5, b: 0.2, c: 0.7, d: 0.8, e: 0.3 })) {
      draws.push(draw);
      client.socket.write(letter);
      await expect.poll(() => draws).toEqual([]);
    }
    await client.received(4);
    expect(client.text).toBe('<ade');
  });

  it('the `slicer` toxic splits data into small pieces without losing any', async () => {
    const sizes: number[] = [];
    const { ask: request } = await startToxiproxy();
    const listen = await createProxy(request, (socket) => {
      socket.on('data', (data) => sizes.push(data.length));
      echo(socket);
    });
    await request('POST', '/proxies/p/toxics', {
      type: 'slicer',
      attributes: { average_size: 10, delay: 3_000 },
      stream: 'upstream',
    });
    const client = new TestClient(listen);
    const text = Array.from({ length: 10 }, (_, at) => `${at}`.repeat(10)).join('');
    await client.exchange(text);
    expect(client.text).toBe(text);
    expect(sizes.length).toBeGreaterThan(4);
  });

  it('the `limit_data` toxic passes exactly its byte limit, counting bytes from before the limit was updated, and then closes the connection', async () => {
    const { ask: request, listen } = await withToxic('limit_data', { bytes: 10 }, { stream: 'downstream' });
    const client = new TestClient(listen);
    await client.exchange('12345');
    await request('PATCH', '/proxies/p/toxics/t', { attributes: { bytes: 8 } });
    client.socket.write('6789');
    expect((await client.ended).how).toBe('end');
    expect(client.text).toBe('12345678');
  });

  it('whether a toxic affects a connection is decided at random for each connection, and again when the toxic is updated', async () => {
    const randomValues = [0.4, 0.4, 0.9, 0.9, 0.9];
    let next = 0;
    // The permanent pass-through stage also consumes a random number. A value of 0 is below any toxicity.
    const { ask: request, listen } = await withToxic(
      'limit_data',
      { bytes: 0 },
      { toxicity: 0.5 },
      () => randomValues[next] ?? 0,
    );
    next = 0;
    const affected = new TestClient(listen);
    affected.socket.write('x');
    await affected.ended;
    expect(affected.text).toBe('');
    next = 2;
    const unaffected = new TestClient(listen);
    await unaffected.exchange('x');
    next = 0;
    await request('PATCH', '/proxies/p/toxics/t', {});
    unaffected.socket.write('y');
    await unaffected.ended;
    expect(unaffected.text).toBe('x');
  });
});

describe('proxied connections', () => {
  it('close when their proxy is disabled or deleted, and are refused while it is disabled', async () => {
    const { ask: request } = await startToxiproxy();
    const listen = await createProxy(request);
    const client = new TestClient(listen);
    await client.exchange('a');
    await request('PATCH', '/proxies/p', {});
    await request('POST', '/reset');
    await client.exchange('b');
    await request('PATCH', '/proxies/p', { enabled: false });
    expect((await client.ended).how).toBe('end');
    expect((await new TestClient(listen).ended).how).toBe('ECONNREFUSED');
    await request('PATCH', '/proxies/p', { enabled: true });
    const again = new TestClient(listen);
    await again.exchange('c');
    await request('DELETE', '/proxies/p');
    expect((await again.ended).how).toBe('end');
  });

  it('are accepted and then closed when the upstream is not listening', async () => {
    const { ask: request } = await startToxiproxy();
    const { address, server } = await upstream(echo);
    await new Promise((resolve) => server.close(resolve));
    const created = await request('POST', '/proxies', {
      name: 'p',
      listen: '127.0.0.1:0',
      upstream: address,
    });
    expect((await new TestClient(JSON.parse(created.text).listen).ended).how).toBe('end');
  });

  it('close in both directions when the client half-closes', async () => {
    const { ask: request } = await startToxiproxy();
    let isClosed = false;
    const listen = await createProxy(request, (socket) => {
      socket.resume().on('close', () => {
        isClosed = true;
      });
    });
    const client = new TestClient(listen);
    client.socket.end('question');
    await client.ended;
    expect(client.text).toBe('');
    await expect.poll(() => isClosed).toBe(true);
  });

  it('allow injected faults (toxics) to be added and removed while the client is not reading', async () => {
    const { ask: request } = await startToxiproxy();
    const listen = await createProxy(request, (socket) => socket.end(Buffer.alloc(30_000_000)));
    const client = new TestClient(listen);
    await client.received(1);
    client.socket.pause();
    // Wait until all buffers between the server and the client are full.
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect((await request('POST', '/proxies/p/toxics', { type: 'noop', name: 't' })).status).toBe(200);
    expect((await request('DELETE', '/proxies/p/toxics/t')).status).toBe(204);
    client.socket.resume();
    await client.received(30_000_000);
  });

  it('carry megabytes through a chain of injected faults (toxics), intact and in order', async () => {
    const { ask: request, listen } = await withToxic('noop', {});
    await request('POST', '/proxies/p/toxics', { type: 'latency', attributes: { latency: 1 } });
    const text = Array.from({ length: 300_000 }, (_, at) => `${at},`).join('');
    const client = new TestClient(listen);
    await client.exchange(text);
    expect(client.text === text).toBe(true);
  });
});
