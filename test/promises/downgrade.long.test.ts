import { execFile } from 'node:child_process';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { it, type TestContext } from 'vitest';
import json from '../fixtures/0c3e1e1/directories/recorded.json' with { type: 'json' };
import { checkBackup, checkDeployment, type Recorded, temporaryFolder } from './check-directories.ts';
import { current, type Library, secondFolder, secondRelease } from './libraries.ts';

// The second release opens what the current code stored, so that an upgrade can be undone (docs/promises.md).

const fixtures = join(import.meta.dirname, '../fixtures/0c3e1e1');

/** Opens every deployment with each version in turn. The second release verifies the directories before its turns. */
async function openInTurn(
  context: TestContext,
  folder: string,
  { deployments }: Recorded,
  versions: readonly Library[],
): Promise<void> {
  const cli = join(await secondFolder(context), 'dist/lab/cli/kontiki.js');
  const directories = deployments.flatMap(({ name, ids }) => ids.map((id) => join(folder, name, id)));
  for (const [at, kontiki] of versions.entries()) {
    if (kontiki !== current) await promisify(execFile)(process.execPath, [cli, 'verify', ...directories]);
    await Promise.all(deployments.map((deployment) => checkDeployment(kontiki, folder, deployment, at + 1)));
  }
}

it('new directories and a new backup open with the second release, and then with the current code again', async (context) => {
  const second = await secondRelease(context);
  const folder = await temporaryFolder();
  const { writeDirectories } = await import(join(fixtures, 'write-directories.mjs'));
  const recorded: Recorded = await writeDirectories(current, folder, 20);
  await openInTurn(context, folder, recorded, [second, current]);
  await checkBackup(second, folder, recorded.backup);
});

it('directories of the second release open with it after the current code has used them', async (context) => {
  const second = await secondRelease(context);
  const folder = await temporaryFolder();
  await cp(join(fixtures, 'directories'), folder, { recursive: true });
  await openInTurn(context, folder, json as unknown as Recorded, [current, second]);
});
