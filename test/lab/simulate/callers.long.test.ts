import { pbkdf2 } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { OutcomeUnknown } from 'kontiki';
import { parseScenario, simulate } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { shop } from '../../definition/writes/shop.ts';

describe.each(['writes', 'commands'])('with replicated %s', (replicate) => {
  const stateMachine = shop({ replicate });
  const options = { stateMachine, seed: 1, runs: 1 };

  const paying = (keyOf, faults) =>
    simulate({ ...options, faults }, async (cluster) => {
      const calls = stateMachine.bind(cluster.client());
      const pay = (payment, attempt) =>
        calls.add(1, { idempotencyKey: keyOf(payment) }).catch(async (error) => {
          if (!(error instanceof OutcomeUnknown) || attempt === 3) throw error;
          await delay(10);
          return pay(payment, attempt + 1);
        });
      for (let payment = 0; payment < 200; payment += 1) {
        await pay(payment, 1);
        expect(await calls.total(), 'paid twice').toBe(payment + 1);
      }
    });

  it('a retry with a new key fails only if `faults` names lost answers', async () => {
    const newKey = () => crypto.randomUUID();
    await expect(paying(newKey, ['lost-answer'])).rejects.toThrow(/paid twice.*lost its answer/s);
    await paying(newKey, []);
  });

  it('three attempts with one key survive lost answers, which count as faults', async () => {
    const { faults, commands, warnings } = await paying(String, ['lost-answer']);
    expect(faults).toBeGreaterThan(30);
    expect([commands, warnings]).toEqual([200 + faults, undefined]);
  });

  it.each([
    ['their own clients', (cluster) => () => cluster.client()],
    [
      'one client',
      (cluster, client = cluster.client()) =>
        () =>
          client,
    ],
  ])('three attempts suffice for each of three callers of one command, with %s', async (_, clientsOf) => {
    const { faults } = await simulate({ ...options, runs: 3, faults: ['lost-answer'] }, (cluster) => {
      const client = clientsOf(cluster);
      const caller = async () => {
        const calls = stateMachine.bind(client());
        const retry = () => delay(50).then(() => calls.remove(1));
        for (let call = 0; call < 40; call += 1) await calls.remove(1).catch(retry).catch(retry);
      };
      return Promise.all([caller(), caller(), caller()]);
    });
    expect(faults).toBeGreaterThanOrEqual(6);
  });

  it('a lone caller of one command keeps losing answers', async () => {
    const { faults } = await simulate({ ...options, faults: ['lost-answer'] }, async (cluster) => {
      const calls = stateMachine.bind(cluster.client());
      const remove = () => calls.remove(1);
      for (let call = 0; call < 100; call += 1) await remove().catch(remove).catch(remove);
    });
    expect(faults).toBeGreaterThan(15);
  });

  it('loseAnswer() loses one result or refusal of its own client or node', async () => {
    await simulate(options, async (cluster) => {
      const other = stateMachine.bind(cluster.client());
      for (const target of [cluster.client(), await cluster.leader()]) {
        const calls = stateMachine.bind(target);
        const earlier = calls.add(1);
        target.loseAnswer();
        target.loseAnswer();
        await Promise.all([earlier, other.add(1), calls.total()]);
        await expect(calls.add(1)).rejects.toBeInstanceOf(OutcomeUnknown);
        await expect(calls.refuse()).rejects.toBeInstanceOf(OutcomeUnknown);
        await calls.add(1);
      }
      expect(await other.total()).toBe(8);
    });
    await expect(simulate(options, async (cluster) => cluster.client().loseAnswer())).rejects.toThrow(
      'loseAnswer() on client 1 lost nothing',
    );
  });

  it.each(['{}', '{tcp: {}}'])('one client can be cut off and closed on the network %s', async (network) => {
    const scenario = parseScenario(`duration: 1s\nnetwork: ${network}`);
    const { faults } = await simulate({ ...options, scenario }, async (cluster) => {
      const client = cluster.client();
      const calls = stateMachine.bind(client);
      const add = (timeoutMs) => calls.add(10, { idempotencyKey: 'a', timeoutMs });
      await calls.add(1);
      const cut = client.cutOff();
      await expect(add(2000)).rejects.toBeInstanceOf(OutcomeUnknown);
      expect(await stateMachine.bind(cluster.client()).total()).toBe(1);
      cut.heal();
      await add(20_000);
      expect(await calls.total()).toBe(11);
      const event = calls.news
        .subscribe()
        .next()
        .catch((error) => error.name);
      await client.close();
      expect(await event).toBe('Closed');
      await expect(calls.add(1)).rejects.toMatchObject({ name: 'Closed' });
    });
    expect(faults).toBe(1);
  });

  it('an asynchronous schema may wait for a timer', async () => {
    const positive = z.number().refine(async (amount) => (await delay(500, amount)) > 0);
    const checked = shop({ replicate, inputs: { add: positive, total: positive } });
    await simulate({ ...options, stateMachine: checked }, async (cluster) => {
      const calls = checked.bind(cluster.client());
      await calls.add(2);
      await expect(calls.add(-1)).rejects.toMatchObject({ details: { reason: 'invalid-input' } });
      await expect(calls.add(1, { signal: AbortSignal.timeout(100) })).rejects.toMatchObject({
        outcomeKnown: true,
      });
      expect(await calls.total(1)).toBe(2);
    });
  });

  it('an asynchronous schema converts a call with an idempotency key once', async () => {
    const hash = promisify(pbkdf2);
    const doubled = z.number().transform(async (amount) => {
      await Promise.all([
        delay(100),
        hash('a', 'b', 1, 8, 'sha256'),
        new Promise((end) => setTimeout(end, 50)),
      ]);
      return 2 * amount;
    });
    const checked = shop({ replicate, inputs: { add: doubled, total: doubled } });
    await simulate({ ...options, stateMachine: checked, faults: undefined, runs: 3 }, async (cluster) => {
      const calls = checked.bind(cluster.client());
      const begunAt = Date.now();
      for (let count = 0; count < 2; count += 1)
        await calls.add(2, { idempotencyKey: 'a', timeoutMs: 60_000 });
      // The leader runs the schema too, unless the cluster replays commands.
      expect(Date.now() - begunAt).toBeGreaterThan(replicate === 'writes' ? 400 : 200);
      expect(await calls.total(1, { timeoutMs: 60_000 })).toBe(4);
      const watch = calls.total.watch(3);
      expect((await watch.next()).value).toBe(4);
      await watch.return();
    });
  });

  it('a node can be cut off and closed', async () => {
    await simulate(options, async (cluster) => {
      const first = await cluster.leader();
      const cut = first.cutOff();
      expect(await cluster.leader()).not.toBe(first);
      cut.heal();
      await first.close();
      await cluster.sleep(3000);
      await expect(stateMachine.bind(first).total()).rejects.toMatchObject({ name: 'Closed' });
    });
  });
});
