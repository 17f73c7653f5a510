import { afterEach, expect, it, vi } from 'vitest';
import { fc, parseScenario, simulate } from '../../../lab/index.ts';
import { CommandRefused, cell, defineStateMachine } from '../../../src/index.ts';
import { counter, room } from './machines.ts';

afterEach(() => void vi.useRealTimers());

it('a script runs through a partition and a power cut, under fake timers', async () => {
  vi.useFakeTimers();
  const report = await simulate({ ...counter, runs: 2 }, async (cluster) => {
    const [client, first] = [cluster.client(), await cluster.leader()];
    expect(await client.propose(5)).toBe(5);
    const partition = cluster.inject({ partition: 'leader' });
    expect(partition.on).toEqual([first.id]);
    const lost = first.propose(100).catch((error) => error.name);
    expect(await cluster.leader()).not.toBe(first);
    expect(await client.propose(1)).toBe(6);
    expect(await first.read(undefined, { consistency: 'local' })).toBe(5);
    const powerCut = cluster.inject({ crash: { on: 'all', power: true } });
    expect(await lost).toBe('OutcomeUnknown');
    expect(first.status()).toBeNull();
    await expect(first.read()).rejects.toMatchObject({ name: 'Closed' });
    partition.heal();
    powerCut.heal();
    expect(await first.read()).toBe(6);
    await expect(client.propose(-7)).rejects.toBeInstanceOf(CommandRefused);
  });
  expect(report).toEqual({ seed: 1, clusters: 2, commands: 6, faults: 4 });
});

it("a definition's timers and events follow simulated time", async () => {
  await simulate({ stateMachine: room, seed: 1, runs: 1 }, async (cluster) => {
    const desk = room.bind(cluster.client());
    const left = desk.left.subscribe();
    await left.ready();
    await desk.hold('Zoë');
    const heldAt = Date.now();
    await cluster.sleep(2000);
    expect(Date.now() - heldAt).toBe(2000);
    expect(await desk.guest()).toBe('Zoë');
    expect((await left.next()).value.event).toBe('Zoë');
    expect(await room.bind(cluster.node('n2')).guest()).toBe('');
  });
});

it('a seed gives the same run alone as after another seed, with a background load', async () => {
  const seen: unknown[][] = [];
  for (const [seed, runs] of [
    [1, 2],
    [2, 1],
  ] as const) {
    await simulate({ ...counter, commands: fc.nat(1000), seed, runs }, async (cluster) => {
      const { on } = cluster.inject({ crash: 'one random', for: '200ms' });
      await cluster.sleep(400);
      seen.push([await cluster.client().propose(0), on, Date.now(), Math.random(), crypto.randomUUID()]);
    });
  }
  expect(seen[2]).toEqual(seen[1]);
  expect(seen[0]?.[0]).not.toEqual(seen[1]?.[0]);
});

it('a step can wait for an event, and healing ends its repetitions', async () => {
  const { faults } = await simulate(counter, async (cluster) => {
    const crash = cluster.inject({ crash: 'it', when: 'leader-elected', for: '100ms' });
    expect(crash.on).toEqual([]);
    const transfer = cluster.inject({ 'transfer-leadership': 'follower' });
    await cluster.sleep(500);
    expect(crash.on).toEqual(transfer.on);
    const pauses = cluster.inject({ pause: 'n1', for: '10ms', every: '100ms', times: 5 });
    await cluster.sleep(150);
    pauses.heal();
    await cluster.sleep(500);
  });
  expect(faults).toBe(4);
});

it('a membership change can build on an earlier one', async () => {
  const scenario = parseScenario('duration: 1s\ncluster: {replicas: 3, spares: 1}');
  await simulate({ ...counter, scenario }, async (cluster) => {
    await cluster.client().propose(5);
    cluster.inject({ membership: { 'add-learners': ['n4'] } });
    cluster.inject({ membership: { promote: ['n4'] } });
    await cluster.sleep(1500);
    cluster.inject({ 'transfer-leadership': 'n4' });
    await cluster.sleep(200);
    expect((await cluster.leader()).id).toBe('n4');
  });
});

it('the latest version is active from the start, unless the script deploys it', async () => {
  const base = { replicate: 'commands', tables: { unused: cell(0) }, queries: {} };
  const previous = defineStateMachine({ ...base, commands: { one: () => 1 } });
  const next = defineStateMachine({
    ...base,
    commands: { one: () => 1, two: () => 2 },
    versions: { 2: { commands: ['two'] } },
  });
  const options = { stateMachine: next, seed: 1, runs: 1 };
  await simulate(options, async (cluster) => expect(await next.bind(cluster.client()).two()).toBe(2));
  await simulate({ ...options, previous }, async (cluster) => {
    const client = next.bind(cluster.client());
    await expect(client.two()).rejects.toBeInstanceOf(CommandRefused);
    cluster.inject({ upgrade: { on: 'all', do: 'deploy', version: 2 } });
    cluster.inject({ upgrade: { on: 'all', do: 'activate', version: 2 } });
    await cluster.sleep(2000);
    expect(await client.two()).toBe(2);
  });
});

it('a query may wait for a later command, and a client may receive a class as plain data', async () => {
  class Receipt {
    isOpen = true;
  }
  class Gate {
    isOpen = false;
    waiters: (() => void)[] = [];
    apply(_command: 'open'): Receipt {
      this.isOpen = true;
      for (const wake of this.waiters.splice(0)) wake();
      return new Receipt();
    }
    async query(): Promise<Receipt> {
      if (!this.isOpen) await new Promise<void>((resolve) => this.waiters.push(resolve));
      return new Receipt();
    }
  }
  await simulate({ ...counter, stateMachine: () => new Gate() }, async (cluster) => {
    const client = cluster.client();
    const waiting = client.read();
    await cluster.sleep(300);
    expect([await client.propose('open'), await waiting, await client.read()]).toEqual(
      Array(3).fill({ isOpen: true }),
    );
  });
});

it('a query may yield to the event loop many times', async () => {
  const query = async (): Promise<string> => {
    for (let turn = 0; turn < 200; turn += 1) await new Promise((resolve) => setImmediate(resolve));
    return 'done';
  };
  await simulate(
    { ...counter, stateMachine: () => ({ apply() {}, query }), replicas: 1 },
    async (cluster) => {
      expect(await cluster.client().read()).toBe('done');
    },
  );
});

it('a fault without an effect gives a warning', async () => {
  const report = await simulate(counter, async (cluster) => cluster.inject({ partition: 'n1' }).heal());
  expect(report).toMatchObject({ faults: 0, warnings: [expect.stringContaining('had no effect')] });
});

it('a script that returns without awaiting its last call gives a warning', async () => {
  const { warnings } = await simulate(counter, async (cluster) => void cluster.client().propose(1));
  expect(warnings).toEqual(['the script returned without awaiting propose(1)']);
});

it('invalid options and arguments are refused with their names', async () => {
  await expect(
    simulate({ ...counter, runs: 0, replay: 'cluster:1', htlm: 'x' } as never, async () => {}),
  ).rejects.toThrow(/runs: .*replay: .*did you mean html/s);
  await expect(simulate(counter, undefined as never)).rejects.toThrow('script: expected');
  let sleep = async (_ms: number): Promise<void> => {};
  await simulate(counter, async (cluster) => {
    const injecting = (step: unknown) => () => cluster.inject(step as never);
    expect(injecting('crash')).toThrow('expected a step');
    expect(injecting({ crash: 'laeder' })).toThrow(/inject.crash: .*did you mean/);
    expect(injecting({ crash: 'n4' })).toThrow('n1 to n3');
    expect(injecting({ crash: cluster.node('n1') })).toThrow('its `id`');
    expect(injecting({ unmount: 'n1' })).toThrow('cannot use `unmount`');
    expect(() => cluster.node('n4')).toThrow('n1, n2, n3');
    expect(() => cluster.sleep('1s' as never)).toThrow('milliseconds');
    ({ sleep } = cluster);
  });
  await expect(sleep(1)).rejects.toThrow('has ended');
});
