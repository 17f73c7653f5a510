import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, onTestFinished } from 'vitest';
import { DIST } from '../service/support.ts';
import { temporaryFolderForFile } from '../support/folders.ts';

const run = promisify(execFile);

/** Installs a template of `kontiki init` from the packed package, before the tests of the enclosing suite. */
export function packedTemplate(template: string) {
  const folder = temporaryFolderForFile();
  const cwd = join(folder, 'shop');
  const npm = async (...args: string[]) => {
    const env = { ...process.env, TMPDIR: folder };
    const { code = 0, stdout, stderr } = await run('npm', args, { cwd, env }).catch((error) => error);
    console.log(stdout);
    return { code, output: stdout + stderr };
  };
  const plantBug = (name: string, pattern: string | RegExp, replacement: string) => {
    const file = join(cwd, name);
    const correct = readFileSync(file, 'utf8');
    expect(correct).toMatch(pattern);
    writeFileSync(file, correct.replace(pattern, replacement));
    onTestFinished(() => writeFileSync(file, correct));
  };

  beforeAll(async () => {
    const install = ['install', '--ignore-scripts', '--no-audit'];
    const outside = { cwd: folder };
    writeFileSync(join(folder, 'package.json'), '{}');
    const { stdout } = await run('npm', ['pack', '--silent', '--ignore-scripts', join(DIST, '..')], outside);
    await run('npm', [...install, `./${stdout.trim()}`], outside);
    await run('npm', ['exec', '--no', '--', 'kontiki', 'init', 'shop', '--template', template], outside);
    await run('npm', install, { cwd });
  }, 900_000);

  return {
    cwd,
    npm,
    plantBug,
    kontiki: (...args: string[]) => npm('exec', '--no', '--', 'kontiki', ...args),
  };
}
