import { expect, it, onTestFinished, vi } from 'vitest';
import { upgradeCommand } from '../../../../cli/operate/cluster/upgrade.ts';
import { AppliedVersions } from '../../../../src/node/versions/applied-versions.ts';
import { deploy } from '../../../definition/cluster.ts';
import { shop } from '../../../definition/writes/shop.ts';
import { restartWithHeaps } from '../../../definition/writes/small-heaps.ts';
import { Operator, served } from './operator.ts';

const ROWS = 10;
/** With these timeouts, the followers wait 12 s for a silent trial. */
const raft = { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 200, heartbeatIntervalMs: 75 };
const slowLinks = {
  messageBytesMax: 75_000,
  inflightMessagesMax: 1,
  heartbeatIntervalMs: 5000,
  electionTimeoutMinMs: 10_000,
  electionTimeoutMaxMs: 11_000,
};

/** Runs a script on a cluster whose migration waits for `pauseMs(id)` before it changes each row. */
function withMigration(pauseMs, script, { text = '', options = {} } = {}) {
  return Operator.play(
    async (operator) => {
      const { cluster } = operator;
      const migrate = async (db) => {
        for await (const item of db.items) {
          await cluster.sleep(pauseMs(item.id));
          if (item.id > 0) db.items.put({ ...item, rank: 1 });
        }
      };
      for (let id = 0; id < ROWS; id += 1) await shop().bind(cluster.leader).put({ id, text });
      cluster.options = { ...served, ...options };
      await deploy(cluster, shop({ versions: { 2: { migrate } } }));
      const upgrade = (flags = {}, prepare = (_env) => {}) => {
        const env = Object.assign(operator.environment({ liveColumns: 100 }), {
          now: () => cluster.clock.now(),
        });
        prepare(env);
        return operator.run(upgradeCommand, { version: '2', ...flags }, env);
      };
      await script(upgrade, cluster);
    },
    () => ({ stateMachine: shop().create(), ...options }),
  );
}

it('the command outlasts its timeout and the wait of the followers, and shows the progress', () =>
  withMigration(
    () => 3000,
    async (upgrade) => {
      const { code, out, err } = await upgrade();
      expect({ code, out }).toEqual({ code: 0, out: 'Version 2 is active.\n' });
      expect(err).toContain('the migration has read 8 rows, and written 6');
    },
    { options: { raft } },
  ));

it('the command waits while the writes are slowly replicated', () =>
  withMigration(
    () => 0,
    async (upgrade, cluster) => {
      const beganAt = cluster.clock.now();
      // A part takes four seconds, and the next one waits for it.
      cluster.fate = (message) => (message.kind === 'AppendEntries' ? cluster.sleep(4000) : 1);
      const { code, err } = await upgrade();
      expect([code, err]).toEqual([0, expect.stringContaining("of the migration's writes are replicated")]);
      expect(cluster.clock.now() - beganAt).toBeGreaterThan(20_000);
    },
    { text: 'x'.repeat(34_000), options: { raft: slowLinks, commandBytesMax: 70_000 } },
  ));

it('the command waits while another group of the leader has the migration slot', () =>
  withMigration(
    () => 0,
    async (upgrade, cluster) => {
      await restartWithHeaps(cluster, shop({ versions: { 2: { migrate() {} } } }));
      // A simulated replica without a heap has no migration slot.
      const granted = cluster.sleep(200_000).then(() => void Object.assign(slot, { isWaiting: false }));
      const slot = { isWaiting: true, take: () => (slot.isWaiting ? granted : undefined), leave() {} };
      const spy = vi.spyOn(AppliedVersions.prototype, 'slot', 'get').mockReturnValue(slot as never);
      onTestFinished(() => spy.mockRestore());
      expect(await upgrade()).toMatchObject({
        code: 0,
        out: 'Version 2 is active.\n',
        err: expect.not.stringContaining('already'),
      });
      expect(slot.isWaiting).toBe(false);
    },
  ));

/** Closes the command's connections three seconds after its start, and lets it reach no member for a while. */
const disconnectingFor = (cluster, forMs) => (env) => {
  const { dial } = env.clientPlatform;
  const channels = [];
  let isCut = false;
  env.clientPlatform.dial = (to, hello, owner) => {
    channels.push(dial(isCut ? { ...to, address: 'nowhere' } : to, hello, owner));
    return channels.at(-1);
  };
  void cluster.sleep(3000).then(async () => {
    isCut = true;
    for (const channel of channels) channel.close('cut');
    await cluster.sleep(forMs);
    isCut = false;
  });
};

it.each([
  [{}, 'Version 2 is active'],
  [{ timeout: '1m' }, 'Version 2 is active'],
  [{ dryRun: true }, 'The migration read 10 rows'],
])('a trial that outlives the connection is not repeated, with the flags %j', (flags, text) => {
  const pauseMs = vi.fn(() => 1000);
  return withMigration(pauseMs, async (upgrade, cluster) => {
    const { code, out } = await upgrade(flags, disconnectingFor(cluster, 10_000));
    expect([code, out]).toEqual([0, expect.stringContaining(text)]);
    expect(pauseMs).toHaveBeenCalledTimes(ROWS);
  });
});

it.each([
  ['on its first connection', () => () => {}],
  ['after it has reconnected', disconnectingFor],
])('Ctrl-C during the trial cancels the activation, %s', (_, connecting) =>
  withMigration(
    () => 1000,
    async (upgrade, cluster) => {
      const { code } = await upgrade({}, (env) => {
        connecting(cluster, 100)(env);
        void cluster.sleep(7000).then(() => env.interrupt());
      });
      await cluster.sleep(20_000);
      expect([code, cluster.leader.status().versions.active.stateMachine]).toEqual([130, 1]);
    },
  ),
);

it('an explicit timeout ends the wait although the migration makes progress', () =>
  withMigration(
    () => 1000,
    async (upgrade) =>
      expect(await upgrade({ timeout: '2s' })).toMatchObject({
        code: 3,
        err: expect.stringContaining('the trial of its migration has not finished'),
      }),
  ));

it('a migration that stops making progress ends the wait', () =>
  withMigration(
    (id) => (id === 5 ? 45_000 : 0),
    async (upgrade) =>
      expect(await upgrade()).toMatchObject({
        code: 3,
        err: expect.stringContaining('has made no progress for'),
      }),
  ));

it('a dry run reports the rows and the time, and advises a timer only above a second', () => {
  let pauseMs = 90;
  return withMigration(
    () => pauseMs,
    async (upgrade, cluster) => {
      expect((await upgrade({ dryRun: true })).out).toMatch(
        /The migration read 10 rows and wrote 9 in 90\d ms.\n$/,
      );
      pauseMs = 110;
      await shop().bind(cluster.leader).add(1);
      expect((await upgrade({ dryRun: true })).out).toMatch(/in 1.1 s.*#change-a-large-table/s);
      expect(JSON.parse((await upgrade({ dryRun: true, json: true })).out)).toEqual({
        version: 2,
        dryRun: true,
        rowsRead: 10,
        rowsWritten: 9,
        trialMs: expect.closeTo(1100, -1),
      });
      await upgrade();
      expect((await upgrade({ dryRun: true })).out).not.toContain('The migration read');
    },
  );
});
