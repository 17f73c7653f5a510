import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runProgram } from '../../cli/program.ts';
import json from '../fixtures/0.1.0-2/directories/recorded.json' with { type: 'json' };
import { testMachine } from '../lab/cli/test-machine.ts';
import { checkBackup, checkDeployment, type Recorded, temporaryFolder } from './check-directories.ts';
import { current } from './libraries.ts';

// Data that 0.1.0-2 stored opens completely (docs/promises.md).

const directories = join(import.meta.dirname, '../fixtures/0.1.0-2/directories');
const { deployments, backup } = json as unknown as Recorded;

it.each(deployments)(
  '$name of 0.1.0-2 verifies, and opens with its groups and sessions',
  async (deployment) => {
    const { name, ids } = deployment;
    const folder = await temporaryFolder();
    await cp(join(directories, name), join(folder, name), { recursive: true });
    const machine = testMachine();
    const words = ['verify', ...ids.map((id) => join(folder, name, id))];
    const code = await runProgram(words, machine, () => Promise.reject(new Error('nothing is run')));
    expect(code, machine.printed.join('')).toBe(0);
    await checkDeployment(current, folder, deployment, 1);
  },
);

it('a backup of 0.1.0-2 becomes a cluster that knows its sessions', () =>
  checkBackup(current, directories, backup));
