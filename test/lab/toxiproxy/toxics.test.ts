import { describe, expect, it } from 'vitest';
import { Caller, echo, proxied, served } from './bench.ts';

/** Starts a Toxiproxy server with one proxy in front of an echo server, and adds the given toxic. */
async function withToxic(type: string, attributes: object, more: object = {}, random?: () => number) {
  const { ask, toxiproxy } = await served(random);
  const listen = await proxied(ask);
  const toxic = { type, attributes, stream: 'upstream', name: 't', ...more };
  expect((await ask('POST', '/proxies/p/toxics', toxic)).status).toBe(200);
  return { ask, listen, toxiproxy };
}

describe('toxics', () => {
  it('latency delays each chunk, and two latency toxics add up', async () => {
    const { ask, listen } = await withToxic('latency', { latency: 60 });
    const caller = new Caller(listen);
    const one = await caller.exchange('a');
    expect((caller.chunks[0]?.atMs ?? 0) - one).toBeGreaterThanOrEqual(59);
    await ask('POST', '/proxies/p/toxics', {
      type: 'latency',
      attributes: { latency: 60 },
      stream: 'upstream',
      name: 'u',
    });
    const two = await caller.exchange('b');
    expect((caller.chunks[1]?.atMs ?? 0) - two).toBeGreaterThanOrEqual(119);
  });

  it('latency releases delayed data immediately when the toxic is changed or removed', async () => {
    const { ask, listen } = await withToxic('latency', { latency: 3_600_000 });
    const caller = new Caller(listen);
    caller.socket.write('a');
    // Repeat the update, because the first one may arrive before the chunk does.
    while (caller.text === '') await ask('PATCH', '/proxies/p/toxics/t', {});
    caller.socket.write('b');
    await ask('DELETE', '/proxies/p/toxics/t');
    await caller.received(2);
    expect(caller.text).toBe('ab');
  });

  it('bandwidth limits the rate in KB/s, and blocks all data at rate 0', async () => {
    const { ask, listen } = await withToxic('bandwidth', { rate: 10 });
    const caller = new Caller(listen);
    const sentAt = await caller.exchange('x'.repeat(3_000));
    expect((caller.chunks.at(-1)?.atMs ?? 0) - sentAt).toBeGreaterThanOrEqual(295);
    await ask('PATCH', '/proxies/p/toxics/t', { attributes: { rate: 0 } });
    caller.socket.write('y');
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect(caller.text).toHaveLength(3_000);
    await ask('DELETE', '/proxies/p/toxics/t');
    await caller.received(3_001);
  });

  it('slow_close delays the close but not the data', async () => {
    const { ask } = await served();
    const listen = await proxied(ask, (socket) => socket.end('bye'));
    await ask('POST', '/proxies/p/toxics', { type: 'slow_close', attributes: { delay: 100 } });
    const caller = new Caller(listen);
    await caller.received(3);
    const { how, atMs } = await caller.ended;
    expect(how).toBe('end');
    expect(atMs - (caller.chunks[0]?.atMs ?? 0)).toBeGreaterThanOrEqual(90);
  });

  it('slow_close delays the close of the server even for a client that keeps sending', async () => {
    const { ask } = await served();
    const listen = await proxied(ask, (socket) => socket.once('data', () => socket.destroy()));
    await ask('POST', '/proxies/p/toxics', { type: 'slow_close', attributes: { delay: 300 } });
    const caller = new Caller(listen);
    const sentAt = performance.now();
    const sending = setInterval(() => caller.socket.write('x'), 10);
    const { atMs } = await caller.ended;
    clearInterval(sending);
    expect(atMs - sentAt).toBeGreaterThanOrEqual(299);
  });

  it('timeout discards all data, and closes the connection once it has been idle', async () => {
    const { listen } = await withToxic('timeout', { timeout: 80 });
    const caller = new Caller(listen);
    const beganAt = performance.now();
    for (let count = 0; count < 5; count += 1) {
      caller.socket.write('x');
      await new Promise((resolve) => setTimeout(resolve, 25));
    }
    const { atMs } = await caller.ended;
    expect(atMs - beganAt).toBeGreaterThanOrEqual(175);
    expect(caller.text).toBe('');
  });

  it.each(['/proxies/p/toxics/t', '/reset'])(
    'timeout 0 keeps a connection open until the toxic is removed through %s',
    async (path) => {
      const { ask } = await served();
      let passedOn = (): void => {};
      const isPassedOn = new Promise<void>((resolve) => {
        passedOn = resolve;
      });
      const listen = await proxied(ask, () => passedOn());
      const toxic = { type: 'timeout', attributes: { timeout: 0 }, stream: 'upstream', name: 't' };
      await ask('POST', '/proxies/p/toxics', toxic);
      const caller = new Caller(listen);
      caller.socket.write('x');
      await isPassedOn;
      await new Promise((resolve) => setTimeout(resolve, 50));
      expect(caller.socket.destroyed).toBe(false);
      await ask(path === '/reset' ? 'POST' : 'DELETE', path);
      expect((await caller.ended).how).toBe('end');
      expect(caller.text).toBe('');
    },
  );

  it('reset_peer resets a connection `timeout` ms after its first data, and leaves an idle one open', async () => {
    const { listen } = await withToxic('reset_peer', { timeout: 50 });
    const silent = new Caller(listen);
    const caller = new Caller(listen);
    const sentAt = performance.now();
    caller.socket.write('x');
    const { how, atMs } = await caller.ended;
    expect(how).toBe('ECONNRESET');
    expect(atMs - sentAt).toBeGreaterThanOrEqual(49);
    expect(silent.socket.destroyed).toBe(false);
  });

  it.each([
    ['latency', 'latency'],
    ['reset_peer', 'timeout'],
    ['timeout', 'timeout'],
  ])('%s with a delay of more than a month does not fire immediately', async (type, attribute) => {
    const { listen } = await withToxic(type, { [attribute]: 3_000_000_000 });
    const caller = new Caller(listen);
    caller.socket.write('x');
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect([caller.text, caller.socket.destroyed]).toEqual(['', false]);
  });

  it('reset_peer added to an open connection closes it, and removing the toxic waits for the close', async () => {
    const { ask } = await served();
    const listen = await proxied(ask);
    const caller = new Caller(listen);
    await caller.exchange('a');
    await ask('POST', '/proxies/p/toxics', {
      type: 'reset_peer',
      attributes: { timeout: 100 },
      stream: 'upstream',
      name: 't',
    });
    const sentAt = performance.now();
    caller.socket.write('b');
    await new Promise((resolve) => setTimeout(resolve, 20));
    await ask('DELETE', '/proxies/p/toxics/t');
    expect(performance.now() - sentAt).toBeGreaterThanOrEqual(99);
    expect((await caller.ended).how).toBe('end');
  });

  it('slicer splits data into small pieces without losing any', async () => {
    const sizes: number[] = [];
    const { ask } = await served();
    const listen = await proxied(ask, (socket) => {
      socket.on('data', (data) => sizes.push(data.length));
      echo(socket);
    });
    await ask('POST', '/proxies/p/toxics', {
      type: 'slicer',
      attributes: { average_size: 10, delay: 3_000 },
      stream: 'upstream',
    });
    const caller = new Caller(listen);
    const text = Array.from({ length: 10 }, (_, at) => `${at}`.repeat(10)).join('');
    await caller.exchange(text);
    expect(caller.text).toBe(text);
    expect(sizes.length).toBeGreaterThan(4);
  });

  it('limit_data passes exactly its limit, counting bytes from before an update, and then closes', async () => {
    const { ask, listen } = await withToxic('limit_data', { bytes: 10 }, { stream: 'downstream' });
    const caller = new Caller(listen);
    await caller.exchange('12345');
    await ask('PATCH', '/proxies/p/toxics/t', { attributes: { bytes: 8 } });
    caller.socket.write('6789');
    expect((await caller.ended).how).toBe('end');
    expect(caller.text).toBe('12345678');
  });

  it('toxicity is sampled for each connection, and again on each update', async () => {
    const draws = [0.4, 0.4, 0.9, 0.9, 0.9];
    let next = 0;
    // The permanent pass-through stage also consumes a random number. A value of 0 is below any toxicity.
    const { ask, listen } = await withToxic(
      'limit_data',
      { bytes: 0 },
      { toxicity: 0.5 },
      () => draws[next] ?? 0,
    );
    next = 0;
    const struck = new Caller(listen);
    struck.socket.write('x');
    await struck.ended;
    expect(struck.text).toBe('');
    next = 2;
    const spared = new Caller(listen);
    await spared.exchange('x');
    next = 0;
    await ask('PATCH', '/proxies/p/toxics/t', {});
    spared.socket.write('y');
    await spared.ended;
    expect(spared.text).toBe('x');
  });
});

describe('proxied connections', () => {
  it('close when their proxy is disabled or deleted, and are refused while it is disabled', async () => {
    const { ask } = await served();
    const listen = await proxied(ask);
    const caller = new Caller(listen);
    await caller.exchange('a');
    await ask('PATCH', '/proxies/p', {});
    await ask('POST', '/reset');
    await caller.exchange('b');
    await ask('PATCH', '/proxies/p', { enabled: false });
    expect((await caller.ended).how).toBe('end');
    expect((await new Caller(listen).ended).how).toBe('ECONNREFUSED');
    await ask('PATCH', '/proxies/p', { enabled: true });
    const again = new Caller(listen);
    await again.exchange('c');
    await ask('DELETE', '/proxies/p');
    expect((await again.ended).how).toBe('end');
  });

  it('are accepted and then closed when the upstream is not listening', async () => {
    const { ask } = await served();
    const made = await ask('POST', '/proxies', { name: 'p', listen: '127.0.0.1:0', upstream: '127.0.0.1:1' });
    expect((await new Caller(JSON.parse(made.text).listen).ended).how).toBe('end');
  });

  it('close in both directions when the client half-closes', async () => {
    const { ask } = await served();
    let isClosed = false;
    const listen = await proxied(ask, (socket) => {
      socket.resume().on('close', () => {
        isClosed = true;
      });
    });
    const caller = new Caller(listen);
    caller.socket.end('question');
    await caller.ended;
    expect(caller.text).toBe('');
    await expect.poll(() => isClosed).toBe(true);
  });

  it('allow toxics to be added and removed while the client is not reading', async () => {
    const { ask } = await served();
    const listen = await proxied(ask, (socket) => socket.end(Buffer.alloc(30_000_000)));
    const caller = new Caller(listen);
    await caller.received(1);
    caller.socket.pause();
    // Wait until all buffers between the server and the client are full.
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect((await ask('POST', '/proxies/p/toxics', { type: 'noop', name: 't' })).status).toBe(200);
    expect((await ask('DELETE', '/proxies/p/toxics/t')).status).toBe(204);
    caller.socket.resume();
    await caller.received(30_000_000);
  });

  it('carry megabytes through a chain of toxics, intact and in order', async () => {
    const { ask, listen } = await withToxic('noop', {});
    await ask('POST', '/proxies/p/toxics', { type: 'latency', attributes: { latency: 1 } });
    const text = Array.from({ length: 300_000 }, (_, at) => `${at},`).join('');
    const caller = new Caller(listen);
    await caller.exchange(text);
    expect(caller.text === text).toBe(true);
  });
});
