import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

it('the bundle has no `using`, which the file tracer of Next.js cannot parse, and imports no helper for it', () => {
  const files = globSync('dist/bundle/**/*.js');
  const unfit = /^\s*(for \()?(await )?using \w|^import .*"@oxc-project\//m;
  expect(files.length).toBeGreaterThan(0);
  expect(files.filter((file) => unfit.test(readFileSync(file, 'utf8')))).toEqual([]);
});
