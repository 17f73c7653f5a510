import { expect, it } from 'vitest';
import { statusCommand } from '../../../../cli/operate/cluster/status.ts';
import { upgradeCommand } from '../../../../cli/operate/cluster/upgrade.ts';
import { deploy } from '../../../definition/cluster.ts';
import { bug, shop } from '../../../definition/writes/shop.ts';
import { Operator, served } from './operator.ts';

const versions = { 2: {} };
const next = shop({ versions, timers: { bug } });

/** Runs a script on a cluster that has replayed commands, and whose members all have the option. */
const beforeChangeover = (script) =>
  Operator.play(
    async (operator) => {
      const { cluster } = operator;
      cluster.options = served;
      await next.bind(cluster.leader).add(5);
      await deploy(cluster, next);
      const upgrade = (args) => operator.run(upgradeCommand, { version: '2', ...args });
      await script({
        cluster,
        upgrade,
        status: async () => (await operator.run(statusCommand, { interval: '1s' })).out,
      });
    },
    () => ({ stateMachine: shop({ replicate: 'commands' }).create() }),
  );

it('upgrade activates nothing while changed code has made a member diverge', () =>
  beforeChangeover(async ({ cluster, upgrade }) => {
    const { id } = cluster.follower;
    await cluster.start(id, {
      stateMachine: shop({ versions, commands: { add: (db) => db.total.set(9) } }).create(),
    });
    await cluster.sleep(2000);
    const { code, err } = await upgrade();
    expect([code, err]).toEqual([
      1,
      expect.stringMatching(/Nothing was activated.*changed handler.*kontiki repair/s),
    ]);
    expect(cluster.leader.status().versions.active.stateMachine).toBe(1);

    await deploy(cluster, next, [id]);
    expect(await upgrade()).toMatchObject({
      code: 0,
      out: expect.stringContaining('Handlers may now change'),
    });
  }));

it('upgrade succeeds only once every member has its snapshot, and status names each step', () =>
  beforeChangeover(async ({ cluster, upgrade, status }) => {
    expect(await status()).toContain("On a, b, c, `replicate: 'writes'` is not active yet");
    const { id } = cluster.follower;
    cluster.machines.get(id).snapshot = bug;
    const waiting = { code: 3, out: expect.stringContaining(`waiting for a snapshot on ${id}.`) };
    for (const _ of [1, 2]) expect(await upgrade({ timeout: '5s' })).toMatchObject(waiting);
    expect(await status()).toContain(`A restart of ${id} would still run`);

    await deploy(cluster, next, [id]);
    expect((await upgrade()).code).toBe(0);
    expect(await status()).not.toContain('replicate');
    await next.bind(cluster.leader).later(['bug', '\x1b[2J', 0]);
    await cluster.sleep(500);
    expect(await status()).toContain('One timer fails. Attempt 1 of "bug:\\u001b[2J"');
  }));

it('a member that is down does not hold up a repeated upgrade that has changed no mode', () =>
  Operator.play(
    async (operator) => {
      await next.bind(operator.cluster.leader).add(1);
      await operator.cluster.stop(operator.followers[0]);
      expect(await operator.run(upgradeCommand, { version: '2' })).toMatchObject({
        code: 0,
        out: 'Version 2 is active.\n',
        err: expect.stringContaining('Version 2 was already active'),
      });
    },
    () => ({ stateMachine: next.create() }),
  ));

it('a sole member changes over without a comparison', () =>
  beforeChangeover(async ({ cluster, upgrade }) => {
    const { leader, followers } = cluster;
    await leader.changeMembership({ remove: followers.map(({ id }) => id) });
    for (const { id } of followers) await cluster.stop(id);
    expect(await upgrade()).toMatchObject({
      code: 0,
      out: expect.stringContaining('Handlers may now change'),
    });
  }));
