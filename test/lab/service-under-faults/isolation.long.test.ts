import { ChildProcess } from 'node:child_process';
import { getRandomValues, pseudoRandomBytes, randomUUIDv7 } from 'node:crypto';
import dgram from 'node:dgram';
import diagnostics from 'node:diagnostics_channel';
import dns from 'node:dns';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import net from 'node:net';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { debounce, throttle } from 'node:util';
import zlib from 'node:zlib';
import { serviceUnderFaults } from 'kontiki/lab';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { SMALL } from './small-runs.ts';

/** Runs `work` on each instance, and returns the result of the test. */
const running = (work, options = {}) =>
  serviceUnderFaults({
    ...SMALL,
    ...options,
    async app(cluster, context) {
      await work(context);
      await cluster.kv.put('key', 1);
    },
  });

describe('an instance has its own', () => {
  const THREE = { instances: 3, world: () => ({ holders: 0, holdersMax: 0 }) };

  it('navigator.locks, which exclude only its own callers', async () => {
    const hold = (world) =>
      navigator.locks.request('invoice', async () => {
        world.holdersMax = Math.max(world.holdersMax, ++world.holders);
        await sleep(3000);
        world.holders -= 1;
      });
    const check = (_cluster, { holdersMax }) => expect(holdersMax).toBe(3);
    await running(({ world }) => Promise.all([hold(world), hold(world)]), { ...THREE, check });
  });

  it('sessionStorage', async () => {
    await running(() => {
      expect(sessionStorage.getItem('started')).toBeNull();
      sessionStorage.setItem('started', 'yes');
    }, THREE);
    expect(sessionStorage.length).toBe(0);
  });

  it('listeners on process and on diagnostics channels', async () => {
    await running(async () => {
      const heard = [];
      const hear = (word) => heard.push(word);
      process.once('order', hear).on('order', hear).once('refund', hear).off('refund', hear);
      diagnostics.subscribe('orders', hear);
      await sleep(3000);
      for (const word of ['first', 'second']) process.emit('order', word);
      process.emit('refund', 'refund');
      diagnostics.channel('orders').publish('published');
      await sleep(3000);
      process.off('order', hear);
      diagnostics.unsubscribe('orders', hear);
      expect(heard).toEqual(['first', 'first', 'second', 'published']);
    }, THREE);
    expect([process.listenerCount('order'), diagnostics.hasSubscribers('orders')]).toEqual([0, false]);
  });

  it('listeners, which end with it even if it does not remove them', async () => {
    await running(() => {
      process.on('invoice', () => {}).once('invoice', () => {});
      diagnostics.subscribe('invoices', () => {});
    }, THREE);
    expect([process.listenerCount('invoice'), diagnostics.hasSubscribers('invoices')]).toEqual([0, false]);
  });
});

it('the newer clocks and random functions depend only on the seed', async () => {
  const samples = [];
  await running(() => {
    expect(Temporal.Now.instant().epochMilliseconds).toBe(Math.floor(Date.now()));
    samples.push([
      `${Temporal.Now.instant()}`,
      randomUUIDv7(),
      pseudoRandomBytes(8),
      getRandomValues(new Uint8Array(8)),
      performance.timeOrigin,
    ]);
  });
  expect(samples[1]).toEqual(samples[0]);
});

describe('in simulated time', () => {
  const timesOf = async (limit, pausesMs) => {
    let times = [];
    await running(async () => {
      const [start, calls] = [performance.now(), []];
      const limited = limit(() => Math.round((performance.now() - start) / 100) * 100);
      for (const pauseMs of pausesMs) {
        if (pauseMs > 0) await sleep(pauseMs);
        calls.push(limited());
      }
      times = await Promise.all(calls);
    });
    return times;
  };

  it.each([
    ['throttle opens a new window', (work) => throttle(work, 2, 1000), [0, 600, 1000, 1000, 2000]],
    [
      'a strict throttle slides its window',
      (work) => throttle(work, 2, 1000, { strict: true }),
      [0, 600, 1000, 1600, 2000],
    ],
    ['debounce waits for a pause', (work) => debounce(work, 1000), [1600, 1600, 1600, 1600, 1600]],
  ])('%s', async (_what, limit, expected) => {
    expect(await timesOf(limit, [0, 600, 0, 0, 0])).toEqual(expected);
  });

  it('WebAssembly compiles', async () => {
    const empty = Uint8Array.of(0, 0x61, 0x73, 0x6d, 1, 0, 0, 0);
    expect((await running(() => WebAssembly.instantiate(empty))).warnings).toBeUndefined();
  });
});

it('a throttle that was made before the test is refused by its name', async () => {
  const save = throttle(() => {}, 1, 100);
  onTestFinished(() => save.cancel());
  await expect(running(() => Promise.all([save(), save()]))).rejects.toThrow(
    /util.throttle\(\) at .* cannot run in a simulation/,
  );
});

describe('an application is refused', () => {
  /** Returns the positions of the effects that do not fail their test. The application hides the error. */
  async function allowedOf(effects, message = 'cannot run in a simulation') {
    const allowed = [];
    for (const effect of effects) {
      const outcome = await running(() => Promise.try(effect).catch(() => {})).catch((error) => error);
      if (!String(outcome.message).includes(message)) allowed.push(`${effect}: ${outcome.message}`);
    }
    return allowed;
  }

  it('before it reaches the network', async () => {
    const [onContact, host] = [vi.fn(), '127.0.0.1'];
    const server = net.createServer(onContact).listen(0, host);
    const udp = dgram.createSocket('udp4', onContact).bind(0, host);
    onTestFinished(() => void [server.close(), udp.close()]);
    await Promise.all([once(server, 'listening'), once(udp, 'listening')]);
    const [{ port }, udpPort] = [server.address(), udp.address().port];
    const resolver = new dns.promises.Resolver();
    resolver.setServers([`${host}:${udpPort}`]);
    const effects = [
      () => new WebSocket(`ws://${host}:${port}`),
      () => tls.connect({ host, port }),
      () => http2.connect(`http://${host}:${port}`),
      () => new http.ClientRequest({ host, port, agent: false }).on('error', () => {}).end(),
      () => new net.BoundSocket({ host, port: 0 }),
      () => dgram.createSocket('udp4').sendto(Buffer.of(1), 0, 1, udpPort, host),
      () => resolver.resolveTxt('shop.test'),
    ];
    expect(await allowedOf(effects)).toEqual([]);
    expect(onContact).not.toHaveBeenCalled();
  });

  it('before it makes a file', async () => {
    const folder = temporaryFolder();
    const path = join(folder, 'a');
    const effects = [
      () => fs.mkdtempDisposableSync(path),
      () => fs.promises.mkdtempDisposable(path),
      () => fs.mkstempSync(path),
      () => fs.promises.mkstemp(path),
      () => new fs.Utf8Stream({ dest: path, sync: true }),
      () => new fs.WriteStream(path).on('error', () => {}),
      () => zlib.ZipFile.openSync(path, { writable: true }),
    ];
    expect(await allowedOf(effects)).toEqual([]);
    expect(fs.readdirSync(folder)).toEqual([]);
  });

  it('before it changes a database that the instances would share', async () => {
    using database = new DatabaseSync(join(temporaryFolder(), 'shop.db'));
    database.exec('CREATE TABLE orders (id)');
    const effects = [
      () => database.exec('DROP TABLE orders'),
      () => database.prepare('insert into orders values (1)').run(),
      () => database.exec("SELECT 'a'; REPLACE /* all */ INTO orders VALUES (1)"),
      () => database.exec('PRAGMA main.user_version = 2'),
      () => database.createTagStore().run`INSERT INTO orders VALUES (1)`,
    ];
    expect(await allowedOf(effects)).toEqual([]);
    expect(database.prepare('SELECT * FROM orders').all()).toEqual([]);
  });

  it('if it waits for a file', async () => {
    const folder = temporaryFolder();
    const path = join(folder, 'a');
    fs.writeFileSync(path, 'text');
    const effects = [
      () => Array.fromAsync(fs.promises.glob('*', { cwd: folder })),
      () => fs.promises.statfs(folder),
      async () => (await fs.promises.opendir(folder)).close(),
      () => fs.createReadStream(path).toArray(),
      () => fs.watch(folder).close(),
      async () => (await fs.openAsBlob(path)).text(),
      () => fs.openAsBlobSync(path).text(),
    ];
    expect(await allowedOf(effects)).toEqual([]);
  });

  it('before it reaches the other instances, or the real process', async () => {
    const [broadcast, { port1 }] = [new BroadcastChannel('orders'), new MessageChannel()];
    onTestFinished(() => void [broadcast.close(), port1.close()]);
    const effects = [
      () => broadcast.postMessage(1),
      () => port1.postMessage(1),
      () => Atomics.waitAsync(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1),
      () => URL.createObjectURL(new Blob([])),
      () =>
        new ChildProcess().spawn({ file: process.execPath, args: ['node', '--version'], stdio: 'ignore' }),
      () => process.chdir('.'),
      () => process.kill(process.pid, 'SIGWINCH'),
    ];
    expect(await allowedOf(effects)).toEqual([]);
  });

  it('but not for the harmless forms of those calls', async () => {
    using rates = new DatabaseSync(join(temporaryFolder(), 'rates.db'));
    await running(() => [
      new DatabaseSync(':memory:').exec('CREATE TABLE cache (id)'),
      rates.prepare("SELECT replace('a', 'a', 'b') AS created").all(),
      rates.prepare(`SELECT 'update' AS "delete" -- No insert`).all(),
      rates.prepare('PRAGMA user_version').get(),
      rates.createTagStore().get`SELECT ${'delete'}`,
      process.kill(process.pid, 0),
      new BroadcastChannel('orders').close(),
      structuredClone({}),
    ]);
  });
});
