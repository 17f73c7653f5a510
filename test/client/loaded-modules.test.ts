import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const dist = new URL('../../dist/', import.meta.url);

/**
 * Returns the built modules that `entry` imports, transitively. The build has already removed type-only
 * imports.
 */
function loadedWith(entry: string): Set<string> {
  const loaded = new Set<string>();
  const load = (url: URL): void => {
    const path = url.href.slice(dist.href.length);
    if (loaded.has(path)) return;
    loaded.add(path);
    for (const [, from = ''] of readFileSync(url, 'utf8').matchAll(/(?:from|import) '(\.[^']+)'/g)) {
      load(new URL(from, url));
    }
  };
  load(new URL(entry, dist));
  return loaded;
}

it('importing the client loads no storage, lab or node modules', () => {
  const loaded = [...loadedWith('src/client/index.js')];
  expect(loaded).toContain('src/client/client.js');
  expect(loaded.filter((path) => /^(lab|src\/(storage|host|adapters))\//.test(path))).toEqual([]);
  expect(loaded.filter((path) => /(raft-node|replica|assembly|raft\/raft)\.js$/.test(path))).toEqual([]);
  expect([...loadedWith('src/index.js')]).toContain('src/node/raft-node.js');
});
