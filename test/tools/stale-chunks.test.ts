import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'rolldown';
import { expect, it } from 'vitest';
import { staleChunks } from '../../tools/bundle/stale-chunks.ts';
import { temporaryFolder } from '../support/folders.ts';

it("a build deletes the chunks of an earlier one, and no file outside the bundle's folder", async () => {
  const dir = temporaryFolder();
  const source = join(dir, 'source.cjs');
  writeFileSync(source, 'console.log(1);');
  for (const name of ['earlier', 'later'])
    await build({
      input: { [`cjs/shared/${name}`]: source },
      plugins: [staleChunks],
      output: { dir, format: 'cjs', entryFileNames: '[name].cjs' },
    });
  expect(readdirSync(join(dir, 'cjs/shared'))).toEqual(['later.cjs']);
  expect(readdirSync(dir)).toContain('source.cjs');
});
