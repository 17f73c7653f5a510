import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'rolldown';
import { expect, it } from 'vitest';
import { staleChunks } from '../../tools/bundle/stale-chunks.ts';
import { temporaryFolder } from '../support/folders.ts';

it("a build deletes the chunks of an earlier one, and no file outside the bundle's folder", async () => {
  const dir = temporaryFolder();
  const source = join(dir, 'source.js');
  writeFileSync(source, 'console.log(1);');
  for (const name of ['earlier', 'later'])
    await build({
      input: { [`bundle/shared/${name}`]: source },
      plugins: [staleChunks],
      output: { dir, entryFileNames: '[name].js' },
    });
  expect(readdirSync(join(dir, 'bundle/shared'))).toEqual(['later.js']);
  expect(readdirSync(dir)).toContain('source.js');
});
