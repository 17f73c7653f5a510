import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { scratchFolder } from '../../cli/scratch-folder.ts';
import { SandboxUnavailable } from '../../src/tooling/sandbox-unavailable.ts';
import { temporaryFolder } from '../support/folders.ts';

it('scratchFolder creates missing parent directories, and its error names the parent directory and what the folder was for', () => {
  const folder = temporaryFolder();
  const parent = join(folder, 'some', 'where');
  const made = scratchFolder(parent, 'copy-', 'temporary copies');
  expect(readdirSync(parent).map((name) => join(parent, name))).toEqual([made]);
  const file = join(folder, 'file');
  writeFileSync(file, '');
  const refused = (): unknown => scratchFolder(file, 'copy-', 'temporary copies');
  expect(refused).toThrow(SandboxUnavailable);
  expect(refused).toThrow(`cannot create a directory in ${file} for temporary copies: EEXIST`);
});
