import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

it('the bundled core imports only its own chunks, so it runs in a browser', () => {
  const modules = new Set([new URL('../../dist/bundle/raft.js', import.meta.url).href]);
  const outside = [];
  for (const module of modules)
    for (const [, name] of readFileSync(new URL(module), 'utf8').matchAll(/^import [^"]*"(.+)";$/gm))
      if (name.startsWith('.')) modules.add(new URL(name, module).href);
      else outside.push(name);
  expect(modules.size).toBeGreaterThan(1);
  expect(outside).toEqual([]);
});
