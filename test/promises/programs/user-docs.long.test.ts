import { execFile } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { builtRelease, noHistory, previousRelease } from '../../../tools/releases.ts';
import { blocksOf, isProgram, runPrograms } from '../../support/doc-programs.ts';
import { guidePages, typeErrorsOfGuide } from '../../support/doc-types.ts';
import { temporaryFolder, temporaryFolderForFile } from '../../support/folders.ts';
import { applySteps } from './apply-steps.ts';
import { upgradeSteps } from './upgrade-steps.ts';

// The programs that users have copied from the previous release run on this build, after the edits in upgrade-steps.ts.

const root = join(import.meta.dirname, '../../..');
const release = await builtRelease(previousRelease);

async function node(cwd: string, ...args: string[]): Promise<string> {
  const running = promisify(execFile)(process.execPath, args, { cwd });
  return (await running.catch((error) => expect.fail(`${error.message}\n${error.stdout}`))).stdout;
}

describe(`the user docs of ${previousRelease}`, () => {
  if (release === null) return it('run on this build', ({ skip }) => skip(noHistory));
  const docs = temporaryFolderForFile();
  for (const path of ['README.md', 'docs/guide', 'examples', 'scenarios'])
    cpSync(join(release, path), join(docs, path), { recursive: true });
  applySteps(upgradeSteps, docs);
  const read = (folder: string, file: string): string | null =>
    existsSync(join(folder, file)) ? readFileSync(join(folder, file), 'utf8') : null;

  it.for(guidePages(docs).filter((page) => blocksOf(read(docs, page) ?? '').some(isProgram)))(
    'the programs in %s do what they show',
    (page) => runPrograms(page, docs),
  );

  it('the programs compile under `strict`', () => {
    expect(typeErrorsOfGuide(docs)).toBe('');
  });

  it.for(['coordination', 'counters', 'service', 'typescript'])(
    'a project from the template %s passes its tests',
    { timeout: 600_000 },
    async (template) => {
      // Inside the package, the project imports this build as `kontiki`.
      const project = temporaryFolder(join(root, 'dist'));
      cpSync(join(docs, 'examples', template), project, { recursive: true });
      const isCompiled = existsSync(join(project, 'tsconfig.json'));
      if (isCompiled) await node(project, join(root, 'node_modules/typescript/bin/tsc'));
      const cwd = isCompiled ? join(project, 'dist') : project;
      expect(await node(cwd, '--test', '--test-reporter=tap')).toMatch(/^# pass [1-9]/m);
    },
  );

  it('each scenario passes, unless it still ships unchanged and so runs in the gate', async () => {
    const files = readdirSync(join(docs, 'scenarios')).map((name) => `scenarios/${name}`);
    for (const file of files.filter((one) => one.endsWith('.yaml') && read(docs, one) !== read(root, one)))
      await node(docs, join(root, 'dist/cli/main.js'), 'run', file);
  });
});
