import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Plugin } from 'rolldown';

/**
 * A plugin that deletes the chunks that only an earlier build had, because their names change with the imports. Tests would
 * pack them, and a search for a source file would find old code. The folder is not emptied first, since a program may be using it.
 */
export const staleChunks: Plugin = {
  name: 'stale-chunks',
  writeBundle({ dir = '' }, bundle) {
    const folder = join(dir, 'bundle');
    for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' }))
      if (file.endsWith('.js') && !(`bundle/${file.replaceAll('\\', '/')}` in bundle))
        rmSync(join(folder, file), { force: true });
  },
};
