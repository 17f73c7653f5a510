import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

it("the application's thread does not load the replicas, which would double the cost of a start", () => {
  const loaded = new Set([new URL('../../dist/src/service/index.js', import.meta.url).href]);
  for (const url of loaded)
    for (const [, path = ''] of readFileSync(new URL(url), 'utf8').matchAll(
      /^(?:im|ex)port .*['"](\..*\.js)['"];$/gm,
    ))
      loaded.add(new URL(path, url).href);
  expect([...loaded].join()).toContain('/coordinator.js');
  expect([...loaded].filter((url) => /\/(raft-node|raft-host|file-storage)\.js$/.test(url))).toEqual([]);
});
