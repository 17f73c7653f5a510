import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { typeScriptHint } from '../../../../src/tooling/typescript-hint.ts';
import { DIST } from '../../../service/support.ts';
import { temporaryFolder } from '../../../support/folders.ts';

const TSX = '--import tsx';

/** Returns what a command prints about a module with this source. */
async function refusalOf(command: readonly string[], file: string, source: string): Promise<string> {
  const cwd = temporaryFolder();
  mkdirSync(join(cwd, 'tables'));
  const files = {
    'package.json': '{"type": "module"}',
    'counter.ts': '',
    'tables/index.ts': '',
    [file]: source,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const args = [join(DIST, 'cli/main.js'), ...command, '--machine', file];
  const { stderr } = await promisify(execFile)(process.execPath, args, { cwd }).catch((error) => error);
  expect(stderr).toContain('cannot be loaded');
  return stderr;
}

describe.each([[['run', 'baseline']], [['fuzz']]])('kontiki %j', (command) => {
  it.each(["import './counter';", 'enum Step { Large }'])(
    'suggests tsx for `%s` in TypeScript',
    async (source) => {
      expect(await refusalOf(command, 'faults.ts', source)).toContain(TSX);
    },
  );
});

it.each(['./counter', './counter.js', './tables', '@/counter', '$lib/counter'])(
  'an import of %s, which only a bundler or tsx resolves, gets the hint',
  async (specifier) => {
    expect(await refusalOf(['run', 'baseline'], 'faults.js', `import '${specifier}';`)).toContain(TSX);
  },
);

it.each(['./countre', './absent.js', 'absent', '@scope/absent'])(
  'an import of %s, which tsx cannot resolve either, gets no hint',
  async (specifier) => {
    expect(await refusalOf(['run', 'baseline'], 'faults.js', `import '${specifier}';`)).not.toContain(TSX);
  },
);

it('an unknown extension gets the hint only if tsx can load it', () => {
  const hintFor = (extension: string) =>
    typeScriptHint(`Unknown file extension "${extension}" for /app/faults${extension}`).join();
  expect(hintFor('.tsx')).toMatch(/^Node\.js only strips types.*--import tsx/);
  expect(hintFor('.yaml')).toBe('');
});
