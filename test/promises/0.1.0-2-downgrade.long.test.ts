import { execFile } from 'node:child_process';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { it, type TestContext } from 'vitest';
import json from '../fixtures/0.1.0-2/directories/recorded.json' with { type: 'json' };
import { checkBackup, checkDeployment, type Recorded, temporaryFolder } from './check-directories.ts';
import { current, folder0_1_0_2, type Library, release0_1_0_2 } from './libraries.ts';

// 0.1.0-2 opens what the current code stored, so that an upgrade can be undone (docs/promises.md).

const fixtures = join(import.meta.dirname, '../fixtures/0.1.0-2');

/** Opens every deployment with each version in turn. 0.1.0-2 verifies the directories before its turns. */
async function openInTurn(
  context: TestContext,
  folder: string,
  { deployments }: Recorded,
  versions: readonly Library[],
): Promise<void> {
  const cli = join(await folder0_1_0_2(context), 'dist/lab/cli/kontiki.js');
  const directories = deployments.flatMap(({ name, ids }) => ids.map((id) => join(folder, name, id)));
  for (const [at, kontiki] of versions.entries()) {
    if (kontiki !== current) await promisify(execFile)(process.execPath, [cli, 'verify', ...directories]);
    await Promise.all(deployments.map((deployment) => checkDeployment(kontiki, folder, deployment, at + 1)));
  }
}

it('new directories and a new backup open with 0.1.0-2, and then with the current code again', async (context) => {
  const earlier = await release0_1_0_2(context);
  const folder = await temporaryFolder();
  const { writeDirectories } = await import(join(fixtures, 'write-directories.mjs'));
  const recorded: Recorded = await writeDirectories(current, folder, 20);
  await openInTurn(context, folder, recorded, [earlier, current]);
  await checkBackup(earlier, folder, recorded.backup);
});

it('directories of 0.1.0-2 open with it after the current code has used them', async (context) => {
  const earlier = await release0_1_0_2(context);
  const folder = await temporaryFolder();
  await cp(join(fixtures, 'directories'), folder, { recursive: true });
  await openInTurn(context, folder, json as unknown as Recorded, [current, earlier]);
});
