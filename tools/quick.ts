// The entry point of `npm run quick`.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { globSync } from 'tinyglobby';
import { exitCode } from '../cli/exit-code.ts';
import { Layers } from './quick-layers.ts';
import { runNode, vitest } from './run-node.ts';
import { refuseInput, runTool } from './tool.ts';

const definition = {
  name: 'quick',
  description: 'Check the types, lint the changed files, and run the fast tests of the changed layers.',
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
  // Without `--no-renames`, Git would omit the old path of a moved file, and so the layer that it has left.
  const diff = ['diff', '-z', '--name-only', '--no-renames', '--relative'];
  const results = [
    [...diff, '--merge-base', '--end-of-options', since, '--'],
    ['ls-files', '-z', '--others', '--exclude-standard'],
  ].map((args) => spawnSync('git', args, { encoding: 'utf8' }));
  if (results.some(({ status }) => status !== 0)) return null;
  return results.flatMap(({ stdout }) => stdout.split('\0')).filter((file) => file !== '');
}

/**
 * Returns the TypeScript projects to check in addition to the build. The project with the tests that assert types
 * checks all sources a second time, so it is included only if one of those tests has changed.
 */
function typeProjects(changed: readonly string[] | null): string[] {
  const { include }: { include: string[] } = JSON.parse(readFileSync('tsconfig.json', 'utf8'));
  const typedTests = globSync(include.filter((pattern) => /^(test|vitest)/.test(pattern)));
  const pages = ['lab/reports/report/viewer', 'lab/reports/playground/page'];
  const isAffected = changed?.some((file) => typedTests.includes(file)) ?? true;
  return isAffected ? [...pages, 'tsconfig.json'] : pages;
}

await runTool(definition, async ({ since }, env) => {
  const changed = changedFiles(since ?? 'main');
  if (changed === null && since !== undefined)
    return refuseInput(env, definition, [
      `--since: Git finds no common ancestor with ${JSON.stringify(since)}`,
    ]);
  const layers = new Layers('.');
  const problems = layers.problems();
  if (problems.length > 0) return refuseInput(env, definition, problems);
  const { names, testFiles } = layers.select(changed ?? []);
  const linted = changed?.filter(existsSync).map((file) => `./${file}`) ?? ['.'];
  const projects = ['--project', 'shared', '--project', 'alone'];
  // These tests seldom wait, so more workers than cores would only load the modules more often.
  process.env.VITEST_MAX_WORKERS ??= String(availableParallelism());
  const steps = {
    types: typeProjects(changed).map((project, at) => [
      tsc,
      '--project',
      project,
      '--noEmit',
      // Several checkers repeat much of each other's work, which doubles the processor time.
      '--checkers',
      '1',
      '--incremental',
      '--tsBuildInfoFile',
      `node_modules/.cache/kontiki/types-${at}.json`,
    ]),
    lint: linted.length === 0 ? [] : [[...biome, ...linted]],
    [`tests of ${names.join(', ')}`]: [
      ['--env-file=test/built.env', ...vitest, ...projects, '--reporter=dot', ...testFiles],
    ],
  };
  for (const [name, commands] of Object.entries(steps)) {
    env.print(`== [${Math.round(process.uptime())} s] ${name}\n`);
    const codes = await Promise.all(commands.map(runNode));
    if (codes.some((code) => code !== 0)) return exitCode.violation;
  }
  return exitCode.ok;
});
