import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { temporaryFolder, temporaryFolderForFile } from '../support/folders.ts';
import { projectWithPackage } from '../support/packed-package.ts';

const SERVICE = `import { getCompileCacheDir } from 'node:module';
import { start } from 'kontiki/service';
const cluster = await start({ temporary: true, ...JSON.parse(process.argv[1]) });
console.log(getCompileCacheDir() ?? 'no cache');
await cluster.close();`;
const OTHER_USER = 4321;

const parent = temporaryFolderForFile();
let [cwd, root, cache] = ['', '', ''];

const node = (args, env = {}) =>
  execFileSync(process.execPath, args, { cwd, env, encoding: 'utf8', stdio: 'pipe' });
const runHelp = (env = {}) =>
  expect(node([join(root, manifest.bin.kontiki), '--help'], env)).toContain('Usage');
const runService = (options) => node(['--input-type=module', '--eval', SERVICE, JSON.stringify(options)]);
const entries = () => globSync('*/*', { cwd: cache }).length;

describe.skipIf(process.platform === 'win32')('the compile cache', () => {
  beforeAll(() => {
    cwd = projectWithPackage(parent);
    root = join(cwd, 'node_modules/kontiki');
    cache = join(root, '.compile-cache');
  });
  beforeEach(() => rmSync(cache, { recursive: true, force: true }));

  it('of the command line lies in the package, and is closed to other users', () => {
    const TMPDIR = temporaryFolder();
    runHelp({ TMPDIR });
    expect(entries()).toBeGreaterThan(0);
    expect(statSync(cache).mode & 0o777).toBe(0o700);
    expect(readdirSync(TMPDIR)).toEqual([]);
  });

  it("serves the worker and the writer of SQL, and not the application's thread", () => {
    expect(runService({})).toBe('no cache\n');
    const ofWorker = entries();
    expect(ofWorker).toBeGreaterThan(0);
    runService({ sql: {} });
    expect(entries()).toBeGreaterThan(ofWorker);
  });

  it.each(['770', '707'])('is not used if its folder has the mode %s', (mode) => {
    mkdirSync(cache);
    chmodSync(cache, mode);
    runHelp();
    runService({ sql: {} });
    expect(readdirSync(cache)).toEqual([]);
  });

  it('is not used through a link', () => {
    const target = temporaryFolder();
    symlinkSync(target, cache);
    runHelp();
    expect(readdirSync(target)).toEqual([]);
  });

  it.runIf(process.geteuid?.() === 0)(
    'is not used if its folder or the package belongs to another user',
    () => {
      mkdirSync(cache, 0o700);
      chownSync(cache, OTHER_USER, OTHER_USER);
      runHelp();
      expect(readdirSync(cache)).toEqual([]);

      rmSync(cache, { recursive: true });
      chownSync(root, OTHER_USER, OTHER_USER);
      onTestFinished(() => chownSync(root, 0, 0));
      runHelp();
      expect(existsSync(cache)).toBe(false);
    },
  );

  it('is not created with NODE_DISABLE_COMPILE_CACHE', () => {
    runHelp({ NODE_DISABLE_COMPILE_CACHE: '1' });
    expect(existsSync(cache)).toBe(false);
  });
});
