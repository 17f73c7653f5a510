// The entry point of `npm run quick`.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { globSync } from 'tinyglobby';
import { exitCode } from '../cli/exit-code.ts';
import { runNode, vitest } from './run-node.ts';
import { refuseInput, runTool } from './tool.ts';

const definition = {
  name: 'quick',
  description: 'Check the types, lint the changed files, and run the fastest tests and the changed ones.',
  parameters: {
    '--since <commit>': 'count the files that have changed since branching from this commit (default: main)',
  },
} as const;

const tsc = 'node_modules/typescript/bin/tsc';
const biome = [
  'node_modules/@biomejs/biome/bin/biome',
  'ci',
  '--no-errors-on-unmatched',
  '--files-ignore-unknown=true',
];

/** Returns the files that differ from the merge base, committed or not, or null if Git cannot tell. */
function changedFiles(since: string): string[] | null {
  const results = [
    ['diff', '-z', '--name-only', '--relative', '--merge-base', '--end-of-options', since, '--'],
    ['ls-files', '-z', '--others', '--exclude-standard'],
  ].map((args) => spawnSync('git', args, { encoding: 'utf8' }));
  if (results.some(({ status }) => status !== 0)) return null;
  return results.flatMap(({ stdout }) => stdout.split('\0')).filter((file) => existsSync(file));
}

function testFiles(changed: readonly string[]): string[] {
  const ignore = readFileSync('test/not-quick.txt', 'utf8').match(/^test\/.*/gm) ?? [];
  return [
    ...globSync('test/**/*.test.ts', { ignore }),
    ...changed.filter((file) => file.endsWith('.test.ts')),
  ];
}

await runTool(definition, async ({ since }, env) => {
  const changed = changedFiles(since ?? 'main');
  if (changed === null && since !== undefined)
    return refuseInput(env, definition, [
      `--since: Git finds no common ancestor with ${JSON.stringify(since)}`,
    ]);
  const linted = changed?.map((file) => `./${file}`) ?? ['.'];
  const projects = ['--project', 'shared', '--project', 'alone'];
  // These tests do not wait, so more workers than cores would only load the modules more often.
  process.env.VITEST_MAX_WORKERS ??= String(availableParallelism());
  const steps = {
    types: ['tsconfig.check.json', 'lab/report/viewer', 'lab/playground/page'].map((project, at) => [
      tsc,
      '--project',
      project,
      '--noEmit',
      '--incremental',
      '--tsBuildInfoFile',
      `node_modules/.cache/kontiki/types-${at}.json`,
    ]),
    lint: linted.length === 0 ? [] : [[...biome, ...linted]],
    tests: [
      ['--env-file=test/built.env', ...vitest, ...projects, '--reporter=dot', ...testFiles(changed ?? [])],
    ],
  };
  for (const [name, commands] of Object.entries(steps)) {
    env.print(`== [${Math.round(process.uptime())} s] ${name}\n`);
    const codes = await Promise.all(commands.map(runNode));
    if (codes.some((code) => code !== 0)) return exitCode.violation;
  }
  return exitCode.ok;
});
