import { execFile } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { initCommand } from '../../cli/lab/starting/init.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { DIST } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

/** Creates a project from the service template, whose test under faults has a fixed seed. */
export function serviceProject() {
  const cwd = temporaryFolder(DIST);
  const read = (file: string) => readFileSync(join(cwd, file), 'utf8');
  const replace = (file: string, text: string, replacement: string) => {
    expect(read(file)).toContain(text);
    writeFileSync(join(cwd, file), read(file).replace(text, replacement));
  };
  expect(initCommand({ folder: cwd, template: 'service' }, testMachine())).toBe(0);
  const { dependencies } = JSON.parse(read('package.json'));
  expect(Object.keys(dependencies)).toEqual(expect.arrayContaining(['fastify', 'prom-client']));
  // Inside the package, and without a manifest of its own, the project imports the build as `kontiki`.
  rmSync(join(cwd, 'package.json'));
  replace('app.test.mjs', '...short }', '...short, seed: 1, html: false }');
  const test = async (): Promise<string> => {
    const running = promisify(execFile)(process.execPath, ['--test', '--test-reporter=tap'], { cwd });
    return (await running.catch((error) => error)).stdout;
  };
  return { replace, test };
}
