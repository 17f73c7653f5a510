import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ServedCluster } from '../../../client/served-cluster.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { Total } from '../../../node/nodes.ts';
import { runCli } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { served } from './operator.ts';

/** Starts a single node on a real port, because virtual time would not wait for the files. */
async function start(stateMachine = new Total()) {
  const cluster = new ServedCluster();
  onTestFinished(() => cluster.close());
  const { node } = await cluster.openAlone('a', {}, { ...served, stateMachine });
  await node.waitForLeader();
  await node.propose(42);
  const endpoints = ['--endpoints', cluster.members[0]?.address ?? ''];
  const kontiki = (args: readonly string[], env = testMachine()) => runCli([...args, ...endpoints], env);
  return { node, kontiki, folder: temporaryFolder() };
}

it('kontiki backup writes a backup of everything applied, and refuses to repeat it into the same file', async () => {
  const { node, kontiki, folder } = await start();
  const file = join(folder, 'x.backup');
  const { code, out } = await kontiki(['backup', file, '--json']);
  expect(code).toBe(0);
  expect(JSON.parse(out)).toMatchObject({ file, index: node.status().appliedIndex });
  expect(await kontiki(['backup', file])).toMatchObject({
    code: 2,
    err: expect.stringContaining('already exists'),
  });
  expect((await kontiki(['backup', file, '--overwrite', '--local'])).code).toBe(2);
  expect((await kontiki(['backup', file, '--overwrite', '--local', '--member', 'a'])).code).toBe(0);
  expect(readdirSync(folder)).toEqual(['x.backup']);
});

it('kontiki backup leaves no file after Ctrl-C', async () => {
  const env = testMachine();
  class Interrupting extends Total {
    override snapshot(): Iterable<Uint8Array> {
      env.interrupt();
      return super.snapshot();
    }
  }
  const { kontiki, folder } = await start(new Interrupting());
  expect((await kontiki(['backup', join(folder, 'x.backup')], env)).code).toBe(130);
  expect(readdirSync(folder)).toEqual([]);
});

it('kontiki repair leaves no file if it is refused', async () => {
  const { kontiki, folder } = await start();
  const { code, err } = await kontiki(['repair', 'b', '--from', 'a', '--save', join(folder, 'x.backup')]);
  expect([code, err]).toEqual([1, expect.stringContaining('b is not a member')]);
  expect(readdirSync(folder)).toEqual([]);
});
