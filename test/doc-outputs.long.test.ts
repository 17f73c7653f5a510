// Compares each output of a simulation that the guide or the README shows with the real one. UPDATE_OUTPUTS=1 rewrites them.
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify, stripVTControlCharacters } from 'node:util';
import { expect, it } from 'vitest';
import { type Block, blocksOf } from './support/doc-programs.ts';
import { temporaryFolder } from './support/folders.ts';

const root = join(import.meta.dirname, '..');
const guide = join(root, 'docs/guide');
const README = '../../README.md';
const read = (page: string): string => readFileSync(join(guide, page), 'utf8');

/** The output of a simulation has a verdict, a seed or a simulated time. */
const isOutput = ({ language, code }: Block): boolean =>
  language === 'text' && /PASSED|VIOLATED|UNDECIDED|\bseed\b|\d\.\d{3} s/.test(code);

async function node(cwd: string, ...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd });
  return stripVTControlCharacters(stdout);
}

function kontiki(command: string, cwd: string): Promise<string> {
  return node(cwd, join(root, 'dist/cli/main.js'), ...command.replace('npx kontiki ', '').trim().split(' '));
}

/** Returns a function that runs a program as this file, and lets it print the whole message of its failure. */
const failureOf = (file: string) => (program: string, cwd: string) => {
  writeFileSync(join(cwd, file), program.replace('failure.cause.', 'failure.'));
  return node(cwd, file);
};
const upToFaults = /^.*?Faults:.*?\n(?=\n)/s;

/** `index` counts the outputs of a page. `run` gets the block before the output, and `excerpt` selects the part that the page shows. */
const outputs = [
  { page: README, excerpt: upToFaults, run: failureOf('receipts.mjs') },
  { page: README, index: 1, excerpt: /^.*?(?=\n*A dash marks)\n/s, run: kontiki },
  {
    page: 'faults.md',
    excerpt: /^.*?longest unavailable.*?\n/s,
    run: kontiki,
  },
  {
    page: 'choosing-settings.md',
    excerpt: /^.*?(?=A dash marks)/s,
    // One variant is undecided, so the command exits with 1.
    run: (command: string, cwd: string) => kontiki(command, cwd).catch(({ stdout }) => stdout),
  },
  { page: 'testing-an-application.md', excerpt: upToFaults, run: failureOf('invoices.test.mjs') },
  { page: 'testing-workers.md', excerpt: upToFaults, run: failureOf('agent.test.mjs') },
];

it.each(outputs)(
  '$page shows the real output of its simulation',
  async ({ page, index = 0, excerpt, run }) => {
    const blocks = blocksOf(read(page));
    const shown = blocks.filter(isOutput)[index] ?? expect.fail('the page shows no output');
    const source = blocks[blocks.indexOf(shown) - 1] ?? expect.fail('no block precedes the output');
    const cwd = temporaryFolder(join(root, 'dist'));
    for (const { name, code } of blocks) if (name !== undefined) writeFileSync(join(cwd, name), code);
    const output = await run(source.code, cwd);
    const [real] = excerpt.exec(output) ?? expect.fail(`the output has another form:\n${output}`);
    if (process.env.UPDATE_OUTPUTS === '1') {
      const updated = read(page).replace(shown.code, () => real);
      writeFileSync(join(guide, page), updated);
    } else expect(shown.code, 'To rewrite the page, run this test with UPDATE_OUTPUTS=1').toBe(real);
  },
);

it('every output of a simulation in the guide and the README is compared', () => {
  const shown = [README, ...readdirSync(guide)].flatMap((page) =>
    blocksOf(read(page))
      .filter(isOutput)
      .map(() => page),
  );
  expect(shown.sort()).toEqual(outputs.map(({ page }) => page).sort());
});
