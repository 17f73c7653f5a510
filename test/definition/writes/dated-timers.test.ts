import { CommandRefused } from 'kontiki';
import { expect, it, vi } from 'vitest';
import { SimulatedHosts } from '../../support/simulated-hosts.ts';
import { deploy, withCluster } from '../cluster.ts';
import { bug, eventsOf, expectAgreement, shop } from './shop.ts';

const DAY_MS = 86_400_000;
const timers = {
  note: (db, id, { stamp, index }) => db.items.put({ id: index, name: id, at: stamp.time }),
  again: (_db, id, meta) => meta.timers.set('again', id, new Date(0)),
  bug,
};
const commands = {
  now: (_db, _input, { stamp }) => stamp.time,
  cancel: (_db, id, meta) => meta.timers.cancel('note', id),
  regret(_db, [id, when], meta) {
    meta.timers.set('note', id, when);
    throw new CommandRefused('no');
  },
};
const diary = shop({ timers, commands });
const dateIn = (cluster, ms) => new Date(cluster.clock.wall() + ms);
const firedIn = async (cluster) => (await diary.bind(cluster.leader).items()).map(({ name }) => name);

function moveWallClock(cluster, ms) {
  const offsetMs = cluster.clock.wall() - cluster.clock.now() + ms;
  vi.spyOn(cluster.clock, 'wall').mockImplementation(() => cluster.clock.now() + offsetMs);
}

it.each(['log', 'snapshot'])(
  'an outage of all members postpones a delay, but not a date from the %s',
  (source) =>
    withCluster(diary, async (cluster) => {
      const date = dateIn(cluster, 40_000);
      await diary.bind(cluster.follower).later(['note', 'date', date]);
      await diary.bind(cluster.follower).later(['note', 'delay', 40_000]);
      await cluster.settle();
      if (source === 'snapshot') for (const node of cluster.nodes) await node.snapshot();
      await cluster.close();
      await cluster.sleep(30_000);
      await cluster.startAll();
      await cluster.sleep(15_000);
      const fired = await diary.bind(cluster.leader).items();
      expect(fired).toMatchObject([{ name: 'date', at: date.getTime() }]);
      await expectAgreement(cluster);
    }),
);

it('the leader appends nothing while it waits, and follows jumps of its clock', () =>
  withCluster(diary, async (cluster) => {
    await diary.bind(cluster.leader).later(['note', 'a', dateIn(cluster, 5000)]);
    const { lastIndex } = cluster.leader.status();
    moveWallClock(cluster, -DAY_MS);
    await cluster.sleep(70_000);
    expect(cluster.leader.status()).toMatchObject({ lastIndex, timers: { pending: 1 } });
    moveWallClock(cluster, DAY_MS);
    await cluster.sleep(1100);
    expect(cluster.follower.status().timers.pending).toBe(0);
    expect(await firedIn(cluster)).toEqual(['a']);
  }));

it('either kind of timer replaces the other, unless the handler is undone', () =>
  withCluster(diary, async (cluster) => {
    const api = diary.bind(cluster.leader);
    const longest = 'é'.repeat(512);
    const steps = [
      ['third', 1000],
      ['third', dateIn(cluster, 4000)],
      ['second', dateIn(cluster, 1000)],
      ['second', 3000],
      [longest, dateIn(cluster, 9000)],
      [longest, dateIn(cluster, 2000)],
      ['never', dateIn(cluster, 1000)],
    ];
    for (const step of steps) await api.later(['note', ...step]);
    await api.cancel('never');
    for (const step of [
      ['third', 0],
      ['second', new Date(0)],
    ])
      await expect(api.regret(step)).rejects.toThrow('no');
    await cluster.sleep(10_000);
    expect(await firedIn(cluster)).toEqual([longest, 'second', 'third']);
  }));

it('a timer that throws, or keeps setting a past date, holds up no other', () =>
  withCluster(diary, async (cluster) => {
    const api = diary.bind(cluster.leader);
    for (const timer of ['bug', 'again']) await api.later([timer, timer, new Date(0)]);
    await api.later(['note', 'a', dateIn(cluster, 100)]);
    await cluster.sleep(200);
    expect(await firedIn(cluster)).toEqual(['a']);
    expect(cluster.leader.status().definition.failingTimers).toMatchObject({ count: 1 });
    await api.later(['again', 'again', dateIn(cluster, 5000)]);
    await deploy(cluster, shop({ timers: { ...timers, bug: timers.note, again() {} } }));
    await cluster.until(() => cluster.leader.status().timers.pending === 0);
    expect(await firedIn(cluster)).toEqual(['a', 'bug']);
  }));

it('an idle group of a host fires a date, also if its leader has crashed since', async () => {
  const world = new SimulatedHosts();
  const members = ['a', 'b', 'c'].map((id) => ({ id, address: id }));
  const nodes = [];
  for (const { id } of members) {
    const host = await world.host(id);
    nodes.push(await world.settle(host.open('g', { stateMachine: diary.create(), bootstrap: { members } })));
  }
  await world.until(() => nodes.every((node) => node.status().notReady === null));
  const leader = nodes.find((node) => node.status().role === 'leader');
  const follower = nodes.find((node) => node !== leader);
  const wallMs = await world.settle(diary.bind(leader).now());
  for (const ms of [60_000, 180_000])
    await world.settle(diary.bind(leader).later(['note', `${ms}`, new Date(wallMs + ms)]));
  await world.advance(61_000);
  expect(follower.status().timers.pending).toBe(1);
  await world.advance(60_000);
  world.machine(leader.id).kill();
  await world.advance(60_000);
  expect(follower.status().timers.pending).toBe(0);
});

it('an invalid date is refused', () => {
  const careless = shop({
    commands: { plan: (_db, text, meta) => meta.timers.set('bump', '', new Date(text)) },
  });
  return withCluster(careless, async (cluster) => {
    await expect(careless.bind(cluster.leader).plan('soon')).rejects.toThrow('or a valid Date');
  });
});

it('with replayed commands, the refusal of a date names the option', () => {
  const replayed = shop({ timers, replicate: 'commands' });
  return withCluster(replayed, async (cluster) => {
    const api = replayed.bind(cluster.follower);
    const refused = eventsOf(cluster, 'timer-refused');
    await expect(api.later(['note', 'a', new Date(0)])).rejects.toMatchObject({
      message: expect.stringContaining("A Date needs `replicate: 'writes'`"),
      cause: { message: 'note.delayMs must be a number of milliseconds' },
    });
    await api.later(['again', 'a', 0]);
    await cluster.until(() => refused.length > 0);
    expect(refused[0].error.message).toContain('A Date needs');
  });
});
