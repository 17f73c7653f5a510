import crypto, { pbkdf2, pbkdf2Sync, randomBytes, randomFill, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { appendFile, createWriteStream, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { expect, it, vi } from 'vitest';
import { simulate } from '../../../lab/index.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { counter } from './machines.ts';

const single = { ...counter, replicas: 1, runs: 1 };
const { subtle } = globalThis.crypto;
const text = 'ab'.repeat(100_000);
/** A module saves these before the test begins. */
const saved = { randomBytes: promisify(randomBytes), pbkdf2: promisify(pbkdf2), gzip: promisify(zlib.gzip) };

const computations: Record<string, () => Promise<unknown>> = {
  randomBytes: () => promisify(randomBytes)(8),
  randomInt: () => promisify(randomInt)(100),
  randomFill: () => promisify(randomFill)(Buffer.alloc(8)),
  'a saved randomBytes': () => saved.randomBytes(8),
  'a saved pbkdf2': () => saved.pbkdf2('a', 'b', 10, 16, 'sha256'),
  'a saved gzip': () => saved.gzip(text),
  scrypt: () => promisify(crypto.scrypt)('a', 'b', 8),
  hkdf: () => promisify(crypto.hkdf)('sha256', 'a', 'b', 'c', 8),
  checkPrime: () => promisify(crypto.checkPrime)(7n),
  generatePrime: () => promisify(crypto.generatePrime)(16),
  generateKey: () => promisify(crypto.generateKey)('aes', { length: 128 }),
  async sign() {
    const { privateKey } = await promisify(crypto.generateKeyPair)('ed25519');
    return promisify(crypto.sign)(null, Buffer.from('a'), privateKey);
  },
  digest: () => subtle.digest('SHA-256', Buffer.from(text)),
  async encrypt() {
    const key = await subtle.generateKey({ name: 'AES-GCM', length: 128 }, false, ['encrypt']);
    return subtle.encrypt({ name: 'AES-GCM', iv: new Uint8Array(12) }, key, Buffer.from('a'));
  },
  brotli: () => promisify(zlib.brotliCompress)('a'),
  'a web stream': () =>
    new Response(new Blob([text]).stream().pipeThrough(new CompressionStream('gzip'))).arrayBuffer(),
  'an error of zlib': () => expect(promisify(zlib.gunzip)('no gzip')).rejects.toThrow('header'),
  'nothing but a synchronous error of zlib': async () => expect(() => zlib.gunzipSync('no gzip')).toThrow(),
  'an error of Web Crypto': () =>
    expect(subtle.digest('none', Buffer.from('a'))).rejects.toThrow('algorithm'),
};

it.each(Object.entries(computations))(
  'a script can await %s, in the same simulated time in each run',
  async (_, compute) => {
    const endOf = async (): Promise<number> => {
      let endMs = 0;
      await simulate(single, async (cluster) => {
        await compute();
        await Promise.all([cluster.client().propose(1), compute()]);
        await compute();
        endMs = performance.now();
      });
      return endMs;
    };
    expect(await endOf()).toBe(await endOf());
  },
);

it('a computation has its real result', () =>
  simulate(single, async () => {
    expect(await saved.pbkdf2('a', 'b', 10, 16, 'sha256')).toEqual(pbkdf2Sync('a', 'b', 10, 16, 'sha256'));
    expect(String(await promisify(zlib.gunzip)(await saved.gzip(text)))).toBe(text);
    expect(() => randomBytes(-1, () => {})).toThrow('out of range');
  }));

it('awaited random bytes come from the seed, and do not shift those of the synchronous functions', async () => {
  const valuesOf = async (seed: number, awaits = true): Promise<unknown[]> => {
    let values: unknown[] = [];
    await simulate({ ...single, seed }, async () => {
      values = [awaits && (await promisify(randomBytes)(8)), randomBytes(8), Math.random()];
    });
    return values;
  };
  const first = await valuesOf(1);
  expect(await valuesOf(1)).toEqual(first);
  expect((await valuesOf(2))[0]).not.toEqual(first[0]);
  expect((await valuesOf(1, false)).slice(1)).toEqual(first.slice(1));
});

it('a file that is awaited after a computation still fails the script, and so does an endless loop of computations', async () => {
  const reading = simulate(single, async () =>
    saved.gzip(await saved.gzip('a').then(() => readFile(import.meta.filename))),
  );
  await expect(reading).rejects.toThrow('real I/O (FSREQCALLBACK)');
  let hasFailed = false;
  const looping = simulate({ ...single, timeMs: 1 }, async () => {
    while (!hasFailed) await promisify(randomInt)(9);
  }).finally(() => {
    hasFailed = true;
  });
  await expect(looping).rejects.toThrow(/waits for a computation.*endless loop/);
});

it('a logger that nothing awaits is allowed, changes no run, and loses no line', async () => {
  const folder = temporaryFolder();
  const runWith = async (log: (line: string) => void): Promise<unknown[]> => {
    const seen: unknown[] = [];
    await simulate({ ...counter, runs: 2, faults: ['lost-answer', 'late-answer'] }, async (cluster) => {
      for (let count = 0; count < 5; count += 1) {
        log(text);
        seen.push(
          await cluster.client().propose(1).catch(String),
          Date.now(),
          Math.random(),
          randomInt(1000),
        );
      }
      log(text);
    });
    return seen;
  };
  const file = createWriteStream(join(folder, 'log.gz'));
  const done = vi.fn();
  let gzip: zlib.Gzip | undefined;
  const seen = await runWith((line) => {
    gzip ??= zlib.createGzip().on('data', (chunk) => file.write(chunk));
    gzip.write(line);
    appendFile(join(folder, 'log'), 'a', done);
    pbkdf2('a', 'b', 10, 16, 'sha256', done);
    randomBytes(8, done);
    void subtle.digest('SHA-256', Buffer.from(line)).then(done);
  });
  expect(seen).toEqual(await runWith(() => {}));
  await once(gzip?.end() as zlib.Gzip, 'end');
  await finished(file.end());
  expect(zlib.gunzipSync(readFileSync(join(folder, 'log.gz')))).toHaveLength(12 * text.length);
  await vi.waitFor(() => expect(done).toHaveBeenCalledTimes(12 * 4), 30_000);
});
