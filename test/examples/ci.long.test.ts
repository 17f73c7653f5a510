import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { packageFolder } from '../../src/tooling/package.ts';
import { temporaryFolder } from '../support/folders.ts';

// These tests execute the commands of examples/ci, and play the part of the CI system around them.

const documentsOf = (name: string) =>
  parseAllDocuments(readFileSync(join(packageFolder, 'examples/ci', name), 'utf8')).map((one) => one.toJS());

const FUZZ_TIME = '2m';

/** Runs this build, and ends a campaign after two runs. A short time could expire before the first one. */
const THIS_BUILD = `case "$*" in *--time*) set -- "$@" --runs 2 ;; esac
exec "${process.execPath}" "${packageFolder}/dist/cli/main.js" "$@"`;

/** Returns a new project in which `kontiki` is this build, or else the given shell code. */
function project(kontiki = THIS_BUILD): string {
  const folder = temporaryFolder();
  mkdirSync(join(folder, 'node_modules/.bin'), { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{}');
  writeFileSync(join(folder, 'node_modules/.bin/kontiki'), `#!/bin/sh\n${kontiki}\n`, { mode: 0o755 });
  return folder;
}

function execute([program = '', ...args]: string[], cwd: string, env: Record<string, string>) {
  const offline = { npm_config_offline: 'true', npm_config_update_notifier: 'false' };
  const variables = { PATH: process.env.PATH, HOME: cwd, ...offline, ...env };
  const { status, stdout, stderr } = spawnSync(program, args, { cwd, env: variables, encoding: 'utf8' });
  return { status, output: stdout + stderr };
}

interface Step {
  readonly run?: string;
  readonly uses?: string;
  readonly with: { readonly name: string; readonly path: string; readonly pattern: string };
}

it('the GitHub Actions workflow fuzzes every shard and merges the uploaded results', () => {
  const [{ env, jobs }] = documentsOf('github-actions.yml');
  const shards: number[] = jobs.fuzz.strategy.matrix.shard;
  const artifacts = new Map<string, { folder: string; path: string }>();
  const runJob = (steps: Step[], shard?: number): { folder: string; output: string } => {
    const values: Record<string, unknown> = {
      'matrix.shard': shard,
      'strategy.job-total': shards.length,
      'github.run_number': 12,
    };
    const expand = (text: string): string =>
      text.replace(/\$\{\{ (\S+) \}\}/g, (_, name) => String(values[name]));
    const folder = project();
    let output = '';
    for (const { run, uses, with: inputs } of steps) {
      if (run !== undefined && run !== 'npm ci') {
        const result = execute(['bash', '-ec', expand(run)], folder, {
          FUZZ_SEED: expand(env.FUZZ_SEED),
          FUZZ_TIME,
        });
        expect(result).toMatchObject({ status: 0 });
        output += result.output;
      } else if (uses?.includes('upload-artifact')) {
        artifacts.set(expand(inputs.name), { folder, path: expand(inputs.path) });
      } else if (uses?.includes('download-artifact')) {
        mkdirSync(join(folder, inputs.path));
        for (const [name, from] of artifacts) {
          if (name.startsWith(inputs.pattern.replace('*', '')))
            copyFileSync(join(from.folder, from.path), join(folder, inputs.path, from.path));
        }
      }
    }
    return { folder, output };
  };
  for (const shard of shards) runJob(jobs.fuzz.steps, shard);
  const { folder, output } = runJob(jobs.merge.steps);
  expect(output).toMatch(/^3 of 3 shards, seed 12: /);
  expect(readFileSync(join(folder, 'fuzz.xml'), 'utf8')).toContain('tests="3" failures="0"');
});

/** Runs one pod of the Job in the given file, with `volume` in place of its mounted volume. */
function runPod(file: string, volume: string, index: number, image = project()) {
  const [{ env, command, volumeMounts }] = documentsOf(file).at(-1).spec.template.spec.containers;
  const variables = Object.fromEntries(
    env.map(({ name, value }: Record<string, string>) => [
      name,
      value === volumeMounts[0].mountPath ? volume : value,
    ]),
  );
  const script = command.map((word: string) => word.replace('/tmp/found', join(image, 'found')));
  return execute(script, image, { ...variables, FUZZ_TIME, JOB_COMPLETION_INDEX: String(index) });
}

it('the Kubernetes merge Job succeeds once every pod of the Indexed Job has run, and not before', () => {
  const volume = temporaryFolder();
  const { completions, completionMode } = documentsOf('kubernetes-fuzz.yaml').at(-1).spec;
  expect(completionMode).toBe('Indexed');
  for (let index = 1; index < completions; index += 1)
    expect(runPod('kubernetes-fuzz.yaml', volume, index)).toMatchObject({ status: 0 });
  expect(runPod('kubernetes-merge.yaml', volume, 0)).toEqual({
    status: 2,
    output: expect.stringContaining('shard 1/3 is missing'),
  });
  expect(runPod('kubernetes-fuzz.yaml', volume, 0)).toMatchObject({ status: 0 });
  expect(runPod('kubernetes-merge.yaml', volume, 0)).toEqual({
    status: 0,
    output: expect.stringMatching(/^3 of 3 shards, seed 1: /),
  });
  expect(existsSync(join(volume, 'seed-1/fuzz.xml'))).toBe(true);
});

it.each([
  [1, true],
  [3, false],
  [130, false],
])('a Kubernetes pod in which `kontiki fuzz` exits with code %i completes: %s', (code, completes) => {
  const { status } = runPod('kubernetes-fuzz.yaml', temporaryFolder(), 0, project(`exit ${code}`));
  expect(status === 0).toBe(completes);
});
