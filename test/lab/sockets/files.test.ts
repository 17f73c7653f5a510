import { once } from 'node:events';
import fs from 'node:fs';
import { open, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { defineStateMachine } from 'kontiki';
import { simulate } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { between, failureOf, type Main, nothing } from './support.ts';

async function exercise(folder: string): Promise<unknown[]> {
  const at = (name: string): string => join(folder, name);
  const results: unknown[] = [];
  const steps: (() => unknown)[] = [
    () => fs.mkdirSync(at('a/b'), { recursive: true }) === at('a'),
    () => fs.mkdirSync(at('a')),
    () => fs.mkdirSync(at('x/y')),
    () => pipeline(['x', 'y'], fs.createWriteStream(at('a/log'), { flush: true })),
    () => fs.appendFileSync(at('a/log'), 'z\n'),
    () => fs.promises.rename(at('a/log'), at('a/old')),
    () => text(fs.createReadStream(at('a/old'), { start: 1 })),
    () => promisify(fs.readFile)(pathToFileURL(at('a/old')), 'hex'),
    () => fs.copyFileSync(at('a/old'), at('a/b/copy')),
    () => fs.promises.truncate(at('a/b/copy'), 2),
    () => fs.readdirSync(folder, { recursive: true }).sort(),
    () => fs.readdirSync(at('a'), { withFileTypes: true }).map((one) => [one.name, one.isDirectory()]),
    () => [fs.statSync(at('a/b/copy')).size, fs.statSync(at('a')).isFile(), fs.existsSync(at('a/old/x'))],
    () => writeFile(at('a/old'), '', { flag: 'wx' }),
    () => readFile(at('missing')),
    () => readFile(at('a')),
    () => fs.rmdirSync(at('a')),
    () => writeFile(at('a/parts'), ['ab', Buffer.from('c')]).then(() => readFile(at('a/parts'), 'utf8')),
    () =>
      writeFile(at('a/parts'), fs.createReadStream(at('a/old'))).then(() => readFile(at('a/parts'), 'utf8')),
    () => fs.realpathSync.native(at('a/old')).endsWith('/a/old'),
    () => promisify(fs.realpath.native)(at('a/old')).then((path) => path.endsWith('/a/old')),
    async () => {
      await using file = await open(at('a/parts'), 'w');
      await file.chmod(0o600);
      fs.fchmodSync(file.fd, 0o600);
      await file.writeFile(Readable.from(['a', 'b']));
      return await readFile(at('a/parts'), 'utf8');
    },
    async () => {
      await using file = await open(at('a/old'), 'r+');
      await file.write('Q', 1);
      await file.write(new Uint16Array([0x4142]), 0, 2, 6);
      const { bytesRead, buffer } = await file.read({ buffer: Buffer.alloc(2) });
      return [bytesRead, String(buffer), await file.readFile('hex')];
    },
    async () => {
      await using file = await open(at('a/old'));
      return await file.write('a');
    },
    async () => (await once((await open(at('a/old'))).readLines(), 'line'))[0],
    () => [
      fs.rmSync(at('a'), { recursive: true }),
      fs.rmSync(at('a'), { force: true }),
      fs.readdirSync(folder),
    ],
  ];
  for (const step of steps) results.push(await Promise.try(step).catch(({ code, errno }) => [code, errno]));
  return results;
}

it.skipIf(process.platform === 'win32')(
  'node:fs gives the same results below `directory` as on a real disk',
  async () => {
    const simulated = await between(nothing, (_self, { directory }) => exercise(directory));
    expect(simulated).toEqual(await exercise(temporaryFolder()));
  },
);

it('each worker has a disk of its own', async () => {
  const write = () => fs.writeFileSync('/simulated-disk/a', '');
  expect(await between(write, (_self, { directory }) => fs.readdirSync(directory))).toEqual([]);
});

/** Returns what a restart finds, in several seeds, of a file that was never synced. */
async function survivors(afterMs: number, power: boolean): Promise<string[]> {
  const found = new Set<string>();
  await simulate({ seed: 1, runs: 6, faults: [] }, async (lab) => {
    let starts = 0;
    lab.worker((_self, { directory }) => {
      const path = `${directory}/a`;
      if (++starts === 1) fs.writeFileSync(path, 'whole');
      else if (!fs.existsSync(path)) found.add('missing');
      else found.add(fs.readFileSync(path, 'utf8') === 'whole' ? 'whole' : 'damaged');
    });
    await lab.sleep(afterMs);
    lab.inject({ crash: { on: 'w1', power }, for: '1ms' });
    await lab.sleep(10);
  });
  return [...found].sort();
}

it('a crash keeps all, and a power cut can lose names for five seconds and data for thirty', async () => {
  expect(await survivors(1, false)).toEqual(['whole']);
  expect(await survivors(4900, true)).toContain('missing');
  expect(await survivors(5100, true)).toEqual(['damaged', 'whole']);
  expect(await survivors(30_100, true)).toEqual(['whole']);
});

it('other folders, links and native storage are refused', async () => {
  const outside = join(temporaryFolder(), 'a');
  const attempts: [() => unknown, string][] = [
    [() => fs.writeFileSync(`/simulated-disk/..${outside}`, ''), 'fs.writeFileSync() at'],
    [() => fs.renameSync('/simulated-disk/a', outside), 'between the simulated disk and the real one'],
    [() => fs.symlinkSync('/simulated-disk/a', '/simulated-disk/b'), 'only plain files and folders'],
    [() => Promise.try(() => new DatabaseSync('/simulated-disk/a.db')).catch(nothing), 'a file of SQLite at'],
    [() => new DatabaseSync(':memory:').exec("ATTACH '/simulated-disk/a.db' AS a"), 'a file of SQLite at'],
  ];
  for (const [attempt, refusal] of attempts)
    expect((await failureOf(between(attempt, nothing))).message).toContain(refusal);
  expect(fs.existsSync(outside)).toBe(false);
});

it('beside nodes, a worker that has not taken `directory` may handle a missing database', async () => {
  const stateMachine = defineStateMachine({ tables: {}, commands: {}, queries: {} });
  const codes: unknown[] = [];
  const tryOpen = (path: string) =>
    Promise.try(() => new DatabaseSync(path, { readOnly: true })).catch(({ errcode }) => codes.push(errcode));
  const run = (main: Main) =>
    simulate({ stateMachine, seed: 1, runs: 1, faults: [] }, async (cluster) => {
      cluster.worker(main);
      await cluster.sleep(100);
    });
  const missing = join(temporaryFolder(), 'missing.db');
  await run(() => tryOpen(missing));
  expect(codes).toContain(14);
  await expect(run((_self, { directory }) => tryOpen(`${directory}/a.db`))).rejects.toThrow(
    'a file of SQLite',
  );
  expect('errcode' in Error.prototype).toBe(false);
});

it("the top level of a server cannot change a real file, but a package's own top level can keep a cache", async () => {
  const folder = temporaryFolder();
  const at = (name: string): string => join(folder, name);
  const append = (name: string): string =>
    `require('node:fs').appendFileSync(${JSON.stringify(at(name))}, 'a')`;
  fs.mkdirSync(at('node_modules'));
  fs.writeFileSync(at('node_modules/store.js'), `${append('cache')}; exports.save = () => ${append('log')};`);
  const run = (name: string, code: string) => {
    fs.writeFileSync(at(name), code);
    return between(pathToFileURL(at(name)), nothing);
  };
  await run('loads.cjs', "require('store')");
  await expect(run('saves.cjs', "require('store').save()")).rejects.toThrow('files below /simulated-disk');
  await expect(run('catches.cjs', `try { ${append('log')} } catch {}`)).rejects.toThrow(
    'fs.appendFileSync() at',
  );
  expect([fs.existsSync(at('cache')), fs.existsSync(at('log'))]).toEqual([true, false]);
});
