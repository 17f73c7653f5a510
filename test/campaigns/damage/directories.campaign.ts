import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { kontiki } from '../../support/cli.ts';
import { clusterUnderLoad, soon } from './supervised.ts';

const deleteDirectory = ({ options }) => rmSync(options.directory, { recursive: true, maxRetries: 10 });

describe.each([
  ['files', 'stop'],
  ['level', 'isolate'],
])('backend %s, with %s:', (backend, onGroupFailure) => {
  const options = { storage: { backend }, onGroupFailure };

  it('a member whose directory is deleted rejoins after one restart', async (context) => {
    const cluster = await clusterUnderLoad(context, options);
    const [victim] = cluster.members;
    await cluster.writes(50);
    deleteDirectory(victim);
    await soon(() => expect(victim.exits).toBe(1));
    await soon(cluster.expectHealth);
    expect([await soon(() => cluster.missingOn(victim)), victim.exits]).toEqual([{ keys: [], rows: [] }, 1]);
  });

  it('with all directories deleted, each backup has every acknowledged write, and no empty cluster forms', async (context) => {
    const cluster = await clusterUnderLoad(context, options);
    const { members, root, endpoints } = cluster;
    const ask = (call) => Promise.all(members.map(async (member) => (await member.call(call)).ok));
    const killAll = () => Promise.all(members.map((member) => member.kill()));
    await cluster.writes(100);
    // The first member thus lacks writes that the others acknowledge. After a whole round of `LostDirectory`, the second
    // could still vouch for it, and it would rightly give up its copy.
    for (const member of members) {
      deleteDirectory(member);
      await sleep(700);
    }
    await sleep(15_000);
    await cluster.stopLoad();
    expect([await ask('liveness'), await ask('readiness')]).toEqual([
      [true, true, true],
      [false, false, false],
    ]);
    expect(members.map(({ exits }) => exits)).toEqual([0, 0, 0]);
    expect((await cluster.cli('status', '--service')).out.match(/kontiki \w+/g)).toEqual(['kontiki backup']);
    await members[0].call('backup', join(root, 'own'));
    expect(await cluster.cli('backup', join(root, 'cli'))).toMatchObject({ code: 0 });

    await killAll();
    for (const member of members) member.start();
    await soon(() => ask('liveness'));
    await sleep(10_000);
    expect(await ask('readiness')).toEqual([false, false, false]);

    for (const name of ['own', 'cli']) {
      const out = join(root, `from-${name}`);
      const listed = endpoints.split(',').flatMap((member) => ['--member', member]);
      await killAll();
      expect(
        await kontiki('restore', join(root, name), '--out', out, '--backend', backend, ...listed),
      ).toMatchObject({ code: 0 });
      for (const member of members) {
        deleteDirectory(member);
        renameSync(join(out, member.options.id), member.options.directory);
        member.start();
      }
      await soon(cluster.expectHealth);
      expect(await cluster.missingOn(members[0])).toEqual({ keys: [], rows: [] });
    }
  });
});
