import { randomBytes, randomFillSync, randomInt, randomUUID } from 'node:crypto';
import { simulate } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { bug, failure, shop } from '../../definition/writes/shop.ts';

const limits = { seed: 1, runs: 1, timeMs: 600_000 };

it("a seed repeats a handler's clocks and random values, and another seed changes the random ones", async () => {
  const draw = (_db, _input, { stamp }) => ({
    random: [
      randomUUID(),
      crypto.randomUUID(),
      randomBytes(200),
      randomInt(2 ** 40),
      randomFillSync(Buffer.alloc(8)),
      crypto.getRandomValues(new Uint32Array(2)),
      Math.random(),
    ].map(String),
    clocks: [Date.now(), performance.now(), process.hrtime(), process.hrtime.bigint()].map(String),
    skewMs: Math.abs(Date.now() - stamp.time),
  });
  const stateMachine = shop({ commands: { draw } });
  const drawn = [];
  for (const seed of [1, 1, 2])
    await simulate({ ...limits, stateMachine, seed }, async (cluster) =>
      drawn.push(await stateMachine.bind(cluster.client()).draw()),
    );
  expect(drawn[1]).toEqual(drawn[0]);
  expect(drawn[2].random.filter((value) => drawn[0].random.includes(value))).toEqual([]);
  expect(drawn[0].skewMs).toBeLessThanOrEqual(1);
});

it('a script can use a random id after a power cut', async () => {
  const stateMachine = shop({
    commands: {
      create: (db) => db.items.put({ id: randomUUID() }).id,
      touch: (db, id) => db.items.get(id).id,
    },
  });
  const report = await simulate({ ...limits, stateMachine }, async (cluster) => {
    const calls = stateMachine.bind(cluster.client());
    const id = await calls.create(undefined, { idempotencyKey: 'a' });
    await calls.later(['bump', '', 100]);
    cluster.inject({ crash: { on: 'all', power: true }, for: '1s' });
    expect(await calls.create(undefined, { idempotencyKey: 'a' })).toBe(id);
    expect(await calls.touch(id)).toBe(id);
    await cluster.sleep(1000);
    expect(await calls.total()).toBe(1);
  });
  expect(report).toEqual({ seed: 1, clusters: 1, commands: 4, faults: 1 });
});

it.each([
  ['command', (calls) => calls.bug().catch(() => {})],
  ['timer', (calls) => calls.later(['bug', '', 10])],
])('a %s that throws fails the run, although the script sees no error', async (kind, call) => {
  const stateMachine = shop({ commands: { bug }, timers: { bug } });
  const run = simulate({ ...limits, stateMachine }, async (cluster) => {
    await call(stateMachine.bind(cluster.client()));
    await cluster.sleep(500);
  });
  await expect(run).rejects.toThrow(new RegExp(`the ${kind} bug threw: a bug, at .*shop.ts:\\d+`));
});

it('a command that the previous leader lacks fails only its call', async () => {
  const stateMachine = shop({ commands: { greet: () => 'hello' } });
  await simulate({ ...limits, stateMachine, previous: shop() }, async (cluster) => {
    const greet = () => stateMachine.bind(cluster.client()).greet(undefined, { idempotencyKey: 'a' });
    expect(await greet().catch((error) => error)).toMatchObject(failure('unknown-command'));
    cluster.inject({ upgrade: { on: 'all', do: 'deploy', version: 2 } });
    await cluster.sleep(1000);
    expect(await greet()).toBe('hello');
  });
});

it('the invariant also holds while only the previous code runs', async () => {
  const options = {
    ...limits,
    stateMachine: shop(),
    previous: shop(),
    invariant: (db) => db.total.get() < 5,
  };
  const adding = (amount) =>
    simulate(options, (cluster) => options.previous.bind(cluster.client()).add(amount));
  await adding(4);
  await expect(adding(5)).rejects.toThrow('the invariant is broken');
});

it('a full disk on the leader, and then on a majority, loses no command and no timer', async () => {
  const stateMachine = shop();
  const report = await simulate({ ...limits, stateMachine, runs: 3 }, async (cluster) => {
    const calls = stateMachine.bind(cluster.client());
    const ids = [0, 1, 2, 3];
    const put = (id) => calls.put({ id }, { idempotencyKey: `put ${id}`, timeoutMs: 5000 });
    await put(0);
    const first = await cluster.leader();
    const ofLeader = cluster.inject({ disk: { on: 'leader', full: true } });
    await put(1);
    await cluster.sleep(2000);
    expect(await cluster.leader()).not.toBe(first);
    await put(2);
    await calls.later(['bump', '', 1000]);
    const ofMajority = cluster.inject({ disk: { on: 'leader', full: true } });
    const add = () => calls.add(10, { idempotencyKey: 'add', timeoutMs: 5000 });
    await expect(add()).rejects.toThrow();
    await cluster.sleep(2000);
    ofLeader.heal();
    ofMajority.heal();
    await cluster.sleep(5000);
    await add();
    await put(3);
    cluster.inject({ crash: { on: 'all', power: true }, for: '100ms' });
    await cluster.sleep(2000);
    for (const node of cluster.nodes) {
      expect(await stateMachine.bind(node).items()).toEqual(ids.map((id) => ({ id })));
      expect(await stateMachine.bind(node).total()).toBe(11);
    }
  });
  expect(report.faults).toBe(9);
});
