import { cell, defineStateMachine, ReadFailed } from 'kontiki';
import { connect } from 'kontiki/client';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { deploy, withCluster } from '../cluster.ts';
import { LoneReplica } from '../lone-replica.ts';

const bank = (Amount, options = {}) =>
  defineStateMachine({
    replicate: 'writes',
    tables: { amounts: cell([]) },
    inputs: Amount === null ? {} : { add: Amount, echo: Amount },
    commands: { add: (db, amount) => db.amounts.set([...db.amounts.get(), amount]).at(-1) },
    queries: { amounts: (db) => db.amounts.get(), echo: (db, amount) => [amount, db.amounts.get().length] },
    ...options,
  });
const toCents = z
  .number()
  .positive()
  .transform((euros) => euros * 100);
const later = (schema) => schema.refine(async () => true);
const clientOf = (cluster) => connect({ members: cluster.members, platform: cluster.clientPlatform });
const kinds = [
  ['synchronous', (schema) => schema],
  ['asynchronous', later],
] as const;

describe.each(kinds)("the replicas' %s schema", (_, kind) => {
  it('converts an input exactly once, through the leader, a follower and a client', () => {
    const definition = bank(kind(toCents));
    return withCluster(definition, async (cluster) => {
      const client = clientOf(cluster);
      for (const target of [cluster.leader, cluster.followers[0], client]) {
        const calls = definition.bind(target);
        expect(await Promise.all([1, 2, 2].map((euros) => calls.add(euros)))).toEqual([100, 200, 200]);
        expect((await calls.echo(3))[0]).toBe(300);
        const watch = calls.echo.watch(4);
        const {
          value: [amount, count],
        } = await watch.next();
        await calls.add(5);
        expect([amount, (await watch.next()).value]).toEqual([400, [400, count + 1]]);
        await watch.return();
      }
      await client.close();
    });
  });

  it('gets the fields that are undefined, which reach neither the handler nor the hash of a retry', () => {
    const definition = bank(kind(z.object({ isPaid: z.coerce.boolean(), note: z.string().optional() })));
    return withCluster(definition, async (cluster) => {
      const client = clientOf(cluster);
      for (const [at, target] of [cluster.leader, cluster.followers[0], client].entries()) {
        const [calls, options] = [definition.bind(target), { idempotencyKey: `key ${at}` }];
        const input = { isPaid: undefined, note: undefined };
        expect(await calls.add(input, options)).toStrictEqual({ isPaid: false });
        expect(await calls.add({ isPaid: undefined }, options)).toStrictEqual({ isPaid: false });
        expect(await calls.echo(input)).toStrictEqual([{ isPaid: false }, at + 1]);
      }
      await client.close();
    });
  });

  it('refuses what a caller with older code lets pass, and adds its defaults', () =>
    withCluster(bank(kind(z.number().positive().default(7))), async (cluster) => {
      for (const old of [bank(z.number().optional()), bank(null)]) {
        const calls = old.bind(cluster.followers[0]);
        const refusal = { name: 'CommandRefused', details: { reason: 'invalid-input' } };
        await expect(calls.add(-500)).rejects.toMatchObject(refusal);
        await expect(calls.echo(-500)).rejects.toMatchObject(refusal);
        await expect(calls.echo.watch(-500).next()).rejects.toMatchObject(refusal);
        expect(await calls.add(undefined)).toBe(7);
      }
    }));

  it("passes the output of a caller's schema only if it leaves that unchanged", () =>
    withCluster(bank(kind(z.number().positive().transform(Math.ceil))), async ({ leader }) => {
      expect(await leader.propose([1, 'add', 2])).toBe(2);
      for (const input of [2.5, -1]) {
        const message = expect.stringContaining('Call it through bind()');
        await expect(leader.propose([1, 'add', input])).rejects.toMatchObject({ message });
        expect(await leader.read([1, 'echo', input])).toEqual([0, message, { reason: 'outdated-caller' }]);
      }
    }));
});

it('no caller can skip a schema, also while a member is down and the leader has just restarted', () => {
  const definition = bank(z.number().positive());
  return withCluster(definition, async (cluster) => {
    const [down, other] = cluster.followers.map(({ id }) => id);
    await cluster.stop(down);
    await deploy(cluster, definition, [cluster.leader.id, other]);
    const client = clientOf(cluster);
    for (const target of [...cluster.nodes, client]) {
      await expect(target.propose([1, 'add', -5])).rejects.toThrow("the cluster's schema refuses it");
      expect(await target.read([1, 'echo', -5])).toMatchObject({ 0: 0, 2: { reason: 'outdated-caller' } });
    }
    expect(await definition.bind(client).amounts()).toEqual([]);
    await client.close();
  });
});

it("a state machine without a node trusts a caller's output only with replayed commands", async () => {
  const answerOf = async (replicate) =>
    (await LoneReplica.start(bank(z.number().positive(), { replicate }))).machine.query([1, 'echo', -5]);
  expect(await answerOf('writes')).toMatchObject({ 0: 0, 2: { reason: 'outdated-caller' } });
  expect(await answerOf('commands')).toEqual([1, [-5, 0]]);
});

it('a caller follows the changeover from replayed commands, and its key is used once', () => {
  const writes = bank(toCents, { versions: { 2: {} } });
  const commands = bank(toCents, { replicate: 'commands' });
  return withCluster(commands, async (cluster) => {
    const client = clientOf(cluster);
    await deploy(cluster, writes);
    expect(await writes.bind(client).add(1, { idempotencyKey: 'a' })).toBe(100);
    await cluster.leader.activateVersion(2);
    for (const calls of [writes.bind(client), commands.bind(cluster.leader)]) {
      expect(await calls.add(1, { idempotencyKey: 'a' })).toBe(100);
      expect(await calls.add(2, { idempotencyKey: 'b' })).toBe(200);
    }
    const watch = commands.bind(cluster.followers[0]).echo.watch(3);
    expect((await watch.next()).value).toEqual([300, 2]);
    await Promise.all([watch.return(), client.close()]);
  });
});

it.each(['commands', 'writes'])(
  "before a changeover, no original input is logged by a leader whose code has '%s'",
  (mode) => {
    const hashed = z.string().transform((password) => password.length);
    const writes = bank(hashed, { versions: { 2: {} } });
    return withCluster(bank(hashed, { replicate: 'commands' }), async (cluster) => {
      await deploy(cluster, writes, mode === 'writes' ? cluster.ids : cluster.followers.map(({ id }) => id));
      const [client, follower] = [clientOf(cluster), cluster.followers[0]];
      for (const [at, target] of [client, follower].entries())
        expect(await writes.bind(target).add('hunter2', at === 0 ? { idempotencyKey: 'a' } : {})).toBe(7);
      const session = await follower.session();
      await expect(session.propose([3, 'add', 'hunter2'])).rejects.toMatchObject({ name: 'CommandRefused' });
      expect(await writes.bind(client).amounts()).toEqual([7, 7]);
      const entries = cluster.ofKind('AppendEntries').flatMap((message) => message.entries);
      const logged = Buffer.concat(entries.flatMap((entry) => entry.payload ?? []));
      expect([logged.includes('add'), logged.includes('hunter2')]).toEqual([true, false]);
      await client.close();
    });
  },
);

it('a repeated command leaves no input in the log, and is still told from another command', () => {
  const definition = bank(z.object({ password: z.string().transform((text) => text.length) }));
  return withCluster(definition, async (cluster) => {
    const session = await cluster.followers[0].session();
    const call = [3, 'add', { password: 'hunter2', card: 'visa' }];
    const first = session.propose(call);
    const { token, lastSequence: sequence } = session;
    const retry = async (command) =>
      (await cluster.followers[1].session({ resume: token })).retry(command, { sequence });
    expect([await first, await retry(call)]).toEqual([{ password: 7 }, { password: 7 }]);
    for (const other of [call.with(2, { password: 'hunter23' }), call.with(0, 1)])
      await expect(retry(other)).rejects.toMatchObject({ reason: 'other-command' });
    const late = await cluster.leader.session();
    const lateTwin = await cluster.leader.session({ resume: late.token });
    await late.close();
    await expect(lateTwin.propose(call)).rejects.toMatchObject({ name: 'SessionExpired' });
    const entries = cluster.ofKind('AppendEntries').flatMap((message) => message.entries);
    const logged = Buffer.concat(entries.flatMap((entry) => entry.payload ?? []));
    expect(['password', 'hunter2', 'visa'].filter((text) => logged.includes(text))).toEqual(['password']);
  });
});

it("a query whose input is too large is sent again with its schema's output, but not one whose answer is", async () => {
  const definition = bank(z.object({ name: z.string() }));
  const echo = async (photo: string) => {
    const inputs = [];
    const read = async ([, , input]) => {
      if (inputs.push(input) === 1) throw new ReadFailed('refused', { reason: 'too-large' });
      return [1, null];
    };
    await definition
      .bind({ propose() {}, read })
      .echo({ name: 'Ada', photo })
      .catch(() => {});
    return inputs.slice(1);
  };
  expect(await echo('x'.repeat(100_000))).toEqual([{ name: 'Ada' }]);
  expect(await echo('small')).toEqual([]);
});

describe.each(kinds)('an input that cannot travel, with a schema that is %s', (_, kind) => {
  class Request {
    name = 'Ada';
  }
  const tooLarge = () => ({ name: 'Ada', photo: new Uint8Array(17 * 2 ** 20) });

  it("is replaced by the output, if the cluster's schema leaves that unchanged", () => {
    const definition = bank(kind(z.object({ name: z.string() })));
    return withCluster(definition, async (cluster) => {
      const client = clientOf(cluster);
      const inputs = [new Request(), { name: 'Ada', photo: new File([], 'a'), at: Temporal.Now.instant() }];
      for (const target of [cluster.leader, cluster.followers[0], client]) {
        const calls = definition.bind(target);
        for (const input of inputs) {
          expect(await calls.add(input, { idempotencyKey: 'a' })).toEqual({ name: 'Ada' });
          expect((await calls.echo(input))[0]).toEqual({ name: 'Ada' });
          await using watch = calls.echo.watch(input);
          expect((await watch.next()).value[0]).toEqual({ name: 'Ada' });
        }
        expect(await calls.add(tooLarge())).toEqual({ name: 'Ada' });
      }
      expect(await definition.bind(client).amounts()).toHaveLength(4);
      await client.close();
    });
  });

  it('is refused with the reason if that schema would convert it again, and uses up no key', () => {
    const definition = bank(kind(z.object({ name: z.string().transform((name) => `${name}!`) })));
    return withCluster(definition, async ({ leader }) => {
      const [calls, options] = [definition.bind(leader), { idempotencyKey: 'a' }];
      const refusal = { details: { reason: 'invalid-value', field: 'input' } };
      await expect(calls.add(new Request(), options)).rejects.toMatchObject(refusal);
      await expect(calls.echo(new Request())).rejects.toMatchObject(refusal);
      await expect(calls.echo.watch(new Request()).next()).rejects.toMatchObject(refusal);
      await expect(calls.add(tooLarge(), options)).rejects.toMatchObject({ reason: 'too-large' });
      expect(await calls.add({ name: 'Ada' }, options)).toEqual({ name: 'Ada!' });
    });
  });
});

describe.each(['leader', 'follower'])('a call on the %s', (role) => {
  /** The input is the time that the cluster's schema takes. `mark` has no schema. */
  function withSlowSchema(script) {
    const runs = [];
    let sleep = null;
    const validate = (ms) =>
      runs.push(ms) && (ms === 0 ? { value: ms } : sleep(ms).then(() => ({ value: ms })));
    const commands = { add: (_db, ms) => ms, mark: () => null };
    return withCluster(bank({ '~standard': { validate } }, { commands }), async (cluster) => {
      sleep = (ms) => cluster.sleep(ms);
      const calls = bank(null, { commands }).bind(cluster[role]);
      const timed = (call, begunAt = cluster.clock.now()) => call.then(() => cluster.clock.now() - begunAt);
      await calls.add(1);
      runs.length = 0;
      await script({ cluster, calls, timed, runs });
    });
  }

  it('waits only for the schemas before it, and each asynchronous one runs once', () =>
    withSlowSchema(async ({ calls, timed, runs }) => {
      const times = await Promise.all(
        [calls.mark(), ...[200, 0, 100, 900].map((ms) => calls.add(ms))].map((call) => timed(call)),
      );
      expect(times.map((ms) => 100 * Math.floor(ms / 100))).toEqual([0, 200, 200, 200, 900]);
      expect(runs).toEqual([200, 0, 100, 900, 0]);
    }));

  it('is one of hundreds whose schemas run at the same time, although they finish one by one', () =>
    withSlowSchema(async ({ cluster, calls, timed }) => {
      const times = [];
      for (let count = 0; count < 600; count += 1) {
        times.push(timed(calls.add(150 + ((19 * count) % 300))));
        if (count % 4 === 0) await cluster.sleep(10);
      }
      expect(Math.max(...(await Promise.all(times)))).toBeLessThan(1000);
    }));

  it('is served while one slow schema overlaps the next', () =>
    withSlowSchema(async ({ cluster, calls, timed }) => {
      const times = [];
      for (let count = 0; count < 30; count += 1) {
        times.push(timed(calls.add(300)), timed(calls.mark()));
        await cluster.sleep(200);
      }
      expect(Math.max(...(await Promise.all(times)))).toBeLessThan(650);
    }));
});

it('equal calls each get their own run of an asynchronous schema', () => {
  let runs = 0;
  const counting = later(z.any()).transform(() => ++runs);
  return withCluster(bank(counting), async (cluster) => {
    const calls = bank(null).bind(cluster.followers[0]);
    await calls.add(0);
    const results = await Promise.all(Array.from({ length: 600 }, () => calls.add(0)));
    expect(new Set(results).size).toBe(600);
  });
});

it('a schema that hangs or throws fails only its call, and holds up no other member', () => {
  const validate = async (value) => {
    if (value === 2) throw new Error('a bug');
    return value === 1 ? new Promise(() => {}) : { value };
  };
  const faulty = { '~standard': { validate } };
  return withCluster(bank(faulty), async (cluster) => {
    const [one, other] = cluster.followers.map((node) => bank(null).bind(node));
    await expect(one.add(2)).rejects.toMatchObject({
      name: 'CommandFailed',
      message: 'the schema of add threw: a bug',
    });
    const hung = one.add(1, { timeoutMs: 20_000 }).catch((error) => error);
    await cluster.sleep(500);
    expect(await other.add(3, { timeoutMs: 500 })).toBe(3);
    expect((await hung).message).toContain('did not finish within 5000 ms');
    expect(await one.add(4)).toBe(4);
  });
});
