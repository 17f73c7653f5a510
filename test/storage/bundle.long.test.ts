import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'rolldown';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';

const STORAGE = fileURLToPath(new URL('../../dist/src/storage/index.js', import.meta.url));

it.each(['esm', 'cjs'] as const)('a file storage opens in a one-file bundle: %s', async (format) => {
  const cwd = temporaryFolder();
  const [input, file] = [join(cwd, 'input.js'), join(cwd, format === 'esm' ? 'bundle.mjs' : 'bundle.cjs')];
  await writeFile(
    input,
    `import { fileStorage } from ${JSON.stringify(STORAGE)};
    fileStorage({ directory: 'data' }).open({ id: 'a' }).then((storage) => storage.close()).then(() => console.log('closed'));`,
  );
  await build({ input, platform: 'node', output: { file, format, codeSplitting: false } });
  expect((await promisify(execFile)(process.execPath, [file], { cwd })).stdout).toBe('closed\n');
});
