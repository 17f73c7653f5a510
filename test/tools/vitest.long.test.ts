import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { packageFolder } from '../../src/tooling/package.ts';
import { vitestIn } from '../../tools/fuzz-mutants/vitest.ts';
import { temporaryFolder } from '../support/folders.ts';

function projectWith(tests: Record<string, string>): string {
  const folder = temporaryFolder();
  symlinkSync(join(packageFolder, 'node_modules'), join(folder, 'node_modules'), 'junction');
  for (const [file, body] of Object.entries(tests)) {
    const imports = "import fs from 'node:fs'; import { describe, test } from 'vitest';";
    writeFileSync(
      join(folder, file),
      `${imports} describe('a (suite)', () => test('a test', () => { ${body} }));`,
    );
  }
  return folder;
}

test('the mutation campaign learns from Vitest which test failed, and can repeat it alone', async () => {
  const folder = projectWith({ 'good.test.mjs': '', 'bad.test.mjs': 'throw new Error("no");' });
  const runTests = vitestIn(folder, new AbortController().signal);
  const failed = { file: 'bad.test.mjs', name: 'a (suite) > a test' };
  expect(await runTests(['good.test.mjs'], [])).toEqual({
    passed: ['good.test.mjs'],
    failed: undefined,
    reached: [],
  });
  expect(await runTests(['bad.test.mjs'], [], failed.name)).toMatchObject({ passed: [], failed });
});

test('Ctrl-C kills a test worker that is in an endless loop', async () => {
  const body = "fs.writeFileSync('new', String(process.pid)); fs.renameSync('new', 'pid'); while (true);";
  const folder = projectWith({ 'loop.test.mjs': body });
  const interrupt = new AbortController();
  const running = vitestIn(folder, interrupt.signal)(['loop.test.mjs'], []);
  await vi.waitUntil(() => existsSync(join(folder, 'pid')), 120_000).finally(() => interrupt.abort());
  await expect(running).rejects.toMatchObject({ name: 'AbortError' });
  const pid = Number(readFileSync(join(folder, 'pid'), 'utf8'));
  await vi.waitUntil(() => hasEnded(pid), 30_000);
});

/** In a container without an init process, a killed orphan stays in the process table as a zombie. */
function hasEnded(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return process.platform === 'linux' && /\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return true;
  }
}
