import { tracingChannel } from 'node:diagnostics_channel';
import { connect } from 'kontiki/client';
import { afterEach, describe, expect, it } from 'vitest';
import { decodeClientRequest } from '../../src/common/client-protocol/client-request.ts';
import { CommandRefused } from '../../src/index.ts';
import { Nodes, Total } from '../node/nodes.ts';
import { membersOf } from '../support/replicas.ts';

const nodes = Nodes.perTest();
const clients: { close(): Promise<void> }[] = [];
afterEach(() => Promise.all(clients.splice(0).map((client) => client.close())));

const served = () => ({ serveClients: true });

function connectTo(ids: readonly string[], options = {}) {
  const client = connect<number, number, string, number>({
    members: membersOf(ids),
    platform: { dial: nodes.network.dial },
    ...options,
  });
  clients.push(client);
  return client;
}

/**
 * Returns a `Dial` that records requests. Setting `losesAnswer` closes the connection instead of delivering
 * the next answer.
 */
function lossyLink() {
  const dial: typeof nodes.network.dial = (to, hello, owner) => {
    const receive = (message: Uint8Array) => {
      if (link.losesAnswer) channel.close('cut');
      else owner.receive(message);
      link.losesAnswer = false;
    };
    const channel = nodes.network.dial(to, hello, { ...owner, receive });
    const send = channel.send.bind(channel);
    channel.send = (message) => {
      link.sent.push(decodeClientRequest(message));
      send(message);
    };
    return channel;
  };
  const link = { dial, losesAnswer: false, sent: [] as ReturnType<typeof decodeClientRequest>[] };
  return link;
}

describe('a remote client of a Raft cluster', () => {
  it('proposes, reads at every consistency level, and reports the leader', async () => {
    const { leader } = await nodes.bootstrap(['a', 'b', 'c'], () => ({
      ...served(),
      raft: { clockDriftMaxRatio: 0.1 },
    }));
    const client = connectTo(['a', 'b', 'c']);
    expect(await client.waitForLeader()).toEqual({ id: leader.id, address: leader.id });
    expect(await client.propose(5)).toBe(5);
    expect(await client.propose(6)).toBe(11);
    const reads = (['linearizable', 'lease', 'local'] as const).map((consistency) =>
      client.read('total', { consistency }),
    );
    expect(await Promise.all(reads)).toEqual([11, 11, 11]);
  });

  it('gets its answers while proposals are traced, and its commands appear in the trace', async () => {
    const { leader } = await nodes.bootstrap(['a'], served);
    const client = connectTo(['a']);
    await client.propose(1);
    const traced: unknown[] = [];
    const { asyncEnd } = tracingChannel('kontiki:propose');
    const record = (message: unknown) => traced.push(message);
    asyncEnd.subscribe(record);
    try {
      expect(await client.propose(2)).toBe(3);
    } finally {
      asyncEnd.unsubscribe(record);
    }
    expect(traced).toMatchObject([{ id: 'a', entry: { index: leader.status().appliedIndex } }]);
  });

  it('discovers the other members when it is given only one, and follows a leader change', async () => {
    const { leader, followers } = await nodes.bootstrap(['a', 'b', 'c'], served);
    const [first, second] = followers;
    if (first === undefined || second === undefined) throw new Error('no followers');
    const client = connectTo([first.id]);
    expect(await client.propose(1)).toBe(1);
    await leader.close();
    expect(await client.propose(2)).toBe(3);
    expect((await client.waitForLeader()).id).not.toBe(leader.id);
  });

  it('writes and reads through another replica when it cannot reach the leader', async () => {
    const { leader } = await nodes.bootstrap(['a', 'b', 'c'], served);
    const { dial } = nodes.network;
    const client = connectTo(['a', 'b', 'c'], {
      platform: {
        dial: (to: Parameters<typeof dial>[0], ...rest: [never, never]) =>
          dial(to.id === leader.id ? { ...to, address: 'nowhere' } : to, ...rest),
      },
    });
    expect(await client.propose(5)).toBe(5);
    expect(await client.read('total')).toBe(5);
  });

  it("queues commands beyond its session's limit of unanswered commands, and has them applied in order", async () => {
    await nodes.bootstrap(['a'], () => ({ ...served(), sessionWindow: 4 }));
    const client = connectTo(['a']);
    const results = await Promise.all(Array.from({ length: 50 }, () => client.propose(1)));
    expect(results).toEqual(Array.from({ length: 50 }, (_, i) => i + 1));
  });

  it('sends a command as it was at the time of the call, even if the caller modifies it later', async () => {
    const stateMachine = { apply: (command: unknown) => command as never, query: () => 0 };
    await nodes.bootstrap(['a'], () => ({ ...served(), stateMachine }));
    const client = connectTo(['a']);
    const command = { amount: 1 };
    const proposed = client.propose(command as never);
    command.amount = 2;
    expect(await proposed).toEqual({ amount: 1 });
  });

  it('does not send queued commands when an abort signal that they share with the commands in flight fires', async () => {
    await nodes.bootstrap(['a'], () => ({ ...served(), sessionWindow: 2 }));
    const client = connectTo(['a']);
    await client.propose(0);
    const all = new AbortController();
    const calls = [0, 0, 100, 100].map((amount) =>
      client.propose(amount, { signal: all.signal }).catch(({ code }) => code),
    );
    all.abort();
    const [unknown, dropped] = ['KONTIKI_OUTCOME_UNKNOWN', 'KONTIKI_PROPOSAL_DROPPED'];
    expect(await Promise.all(calls)).toEqual([unknown, unknown, dropped, dropped]);
    expect(await client.propose(1)).toBe(1);
  });

  it('never resends a possibly applied command after its session was evicted, but opens a new session for later commands', async () => {
    const { leader } = await nodes.bootstrap(['a'], () => ({
      ...served(),
      sessionWindow: 1,
      sessionsMax: 1,
    }));
    let losesAnswer = false;
    const dial: typeof nodes.network.dial = (to, hello, owner) => {
      const receive = (message: Uint8Array) => {
        if (losesAnswer) leader.session().then(() => channel.close('cut'));
        else owner.receive(message);
        losesAnswer = false;
      };
      const channel = nodes.network.dial(to, hello, { ...owner, receive });
      return channel;
    };
    const client = connectTo(['a'], { platform: { dial } });
    await client.propose(1);
    losesAnswer = true;
    const [lost, behind] = [client.propose(10), client.propose(100)];
    await expect(lost).rejects.toMatchObject({ reason: 'session-gone', outcomeKnown: false });
    expect(await behind).toBe(111);
  });

  it("receives the state machine's refusals, and an error for oversized commands", async () => {
    class Careful extends Total {
      override apply(amount: number): number {
        if (amount < 0) throw new CommandRefused('insufficient funds', { missing: -amount });
        return super.apply(amount);
      }
    }
    await nodes.bootstrap(['a'], () => ({ ...served(), stateMachine: new Careful(), commandBytesMax: 100 }));
    const client = connectTo(['a']);
    const refused = client.propose(-5);
    await expect(refused).rejects.toMatchObject({
      code: 'KONTIKI_COMMAND_REFUSED',
      message: 'insufficient funds',
      details: { missing: 5 },
    });
    for (const large of ['x'.repeat(200), new Uint8Array(200)]) {
      await expect(client.propose(large as never)).rejects.toMatchObject({
        code: 'KONTIKI_PROPOSAL_DROPPED',
        message: expect.stringContaining('more than commandBytesMax (100)'),
      });
    }
    expect(await client.propose(7)).toBe(7);
  });

  it('rejects a read with invalid options, or whose result cannot be encoded', async () => {
    const stateMachine = Object.assign(new Total(), { query: () => new Map() as never });
    await nodes.bootstrap(['a'], () => ({ ...served(), stateMachine }));
    const client = connectTo(['a']);
    await expect(client.read('total', { consistency: 'strong' as never })).rejects.toMatchObject({
      code: 'KONTIKI_INVALID_OPTIONS',
      message: expect.stringContaining('found "strong"'),
    });
    await expect(client.read('total')).rejects.toMatchObject({
      code: 'KONTIKI_READ_FAILED',
      message: expect.stringContaining('is a Map'),
    });
    // Invalid arguments reject the promise instead of throwing synchronously.
    await expect(client.read('total', null as never)).rejects.toThrow(TypeError);
    await expect(client.propose(1, null as never)).rejects.toThrow(TypeError);
  });

  it('has all its commands applied intact even if the state machine detaches (transfers) the ArrayBuffer of each one', async () => {
    const codec = { encode: (bytes: Uint8Array) => bytes, decode: (bytes: Uint8Array) => bytes } as never;
    const applied: string[] = [];
    const apply = (command: Uint8Array) => {
      applied.push(Buffer.from(command).toString());
      structuredClone(command.buffer, { transfer: [command.buffer as ArrayBuffer] });
    };
    const stateMachine = Object.assign(new Total(), { apply: apply as never });
    await nodes.bootstrap(['a'], () => ({ ...served(), codec, stateMachine }));
    const client = connectTo(['a'], { codec });
    const commands = ['one', 'two', 'three'];
    await Promise.all(commands.map((command) => client.propose(Buffer.from(command) as never)));
    expect(applied).toEqual(commands);
  });

  it('opens a new session when its session was evicted', async () => {
    const { leader } = await nodes.bootstrap(['a'], () => ({ ...served(), sessionsMax: 1 }));
    const client = connectTo(['a']);
    expect(await client.propose(1)).toBe(1);
    await leader.session();
    expect(await client.propose(1)).toBe(2);
  });

  it('rejects a pending command with Closed when the client is closed, even if its session was evicted', async () => {
    const { leader } = await nodes.bootstrap(['a'], () => ({ ...served(), sessionsMax: 1 }));
    const client = connectTo(['a']);
    await client.propose(1);
    await leader.session();
    const refused = expect(client.propose(1)).rejects.toMatchObject({ code: 'KONTIKI_CLOSED' });
    await client.close();
    await refused;
  });

  it('fails an unanswered read with ReadFailed, never with OutcomeUnknown', async () => {
    const { leader } = await nodes.bootstrap(['a'], () => ({
      ...served(),
      stateMachine: { apply: () => 0, query: () => new Promise<number>(() => {}) },
    }));
    const client = connectTo(['a'], { requestTimeoutMs: 300 });
    await client.waitForLeader();
    const read = client.read('total');
    await new Promise((resolve) => setTimeout(resolve, 50));
    await leader.close();
    await expect(read).rejects.toMatchObject({ code: 'KONTIKI_READ_FAILED', outcomeKnown: true });
  });

  it('reports a command as applied even if its result cannot be sent back, so that the caller does not propose it again', async () => {
    const stateMachine = { apply: () => new Map() as never, query: () => 0 };
    await nodes.bootstrap(['a'], () => ({ ...served(), stateMachine }));
    const outcome = {
      reason: 'result-dropped',
      outcomeKnown: false,
      message: /^the command was applied: its result/,
    };
    await expect(connectTo(['a']).propose(1)).rejects.toMatchObject({
      ...outcome,
      message: expect.stringMatching(outcome.message),
    });
  });

  it('gets a result-dropped error, never a lossy copy, when it retries a command whose result cannot be encoded', async () => {
    const stateMachine = { apply: (n: number) => (n === 0 ? 0 : (new Map() as never)), query: () => 0 };
    await nodes.bootstrap(['a'], () => ({ ...served(), stateMachine }));
    const link = lossyLink();
    const client = connectTo(['a'], { platform: { dial: link.dial } });
    await client.propose(0);
    link.losesAnswer = true;
    await expect(client.propose(1)).rejects.toMatchObject({ reason: 'result-dropped' });
    expect(link.sent.filter(({ request }) => request.kind === 'command')).toHaveLength(3);
  });

  it.each([
    ['details', new CommandRefused('no', new Map())],
    ['a message', new CommandRefused(`\uFEFF${'no '.repeat(30)}`)],
  ])(
    "receives the state machine's refusal even if it has %s that cannot be encoded, also when it retries",
    async (_what, refusal) => {
      const apply = (n: number) => (n === 0 ? 0 : (Promise.reject(refusal) as never));
      await nodes.bootstrap(['a'], () => ({ ...served(), stateMachine: { apply, query: () => 0 } }));
      const link = lossyLink();
      const client = connectTo(['a'], { platform: { dial: link.dial }, requestTimeoutMs: 5000 });
      await client.propose(0);
      for (link.losesAnswer of [false, true]) {
        await expect(client.propose(1)).rejects.toMatchObject({
          code: 'KONTIKI_COMMAND_REFUSED',
          message: expect.stringMatching(/^no/),
        });
      }
    },
  );

  it('sends the replica only the remaining timeout for a command that was queued for a long time', async () => {
    const apply = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms, 0)) as never;
    await nodes.bootstrap(['a'], () => ({
      ...served(),
      sessionWindow: 1,
      stateMachine: { apply, query: () => 0 },
    }));
    const link = lossyLink();
    const client = connectTo(['a'], { platform: { dial: link.dial }, requestTimeoutMs: 9000 });
    await Promise.all([client.propose(1000), client.propose(0)]);
    expect(link.sent.at(-1)?.head.timeoutMs).toBeLessThan(8010);
  });

  it('sends the replica only the remaining timeout when it retries a call', async () => {
    const query = () => new Promise<number>((resolve) => setTimeout(resolve, 50, 0));
    await nodes.bootstrap(['a'], () => ({ ...served(), stateMachine: { apply: () => 0, query } }));
    const link = lossyLink();
    const client = connectTo(['a'], { platform: { dial: link.dial } });
    await client.waitForLeader();
    link.losesAnswer = true;
    await client.read('total', { timeoutMs: 9000 });
    const [first, second] = link.sent.map(({ head }) => head.timeoutMs);
    expect(first).toBe(9000);
    expect(second).toBeLessThan(8960);
  });

  it('rejects propose() with ProposalDropped and read() with ReadFailed if their signal is already aborted, as a node does', async () => {
    const client = connectTo(['a']);
    const signal = AbortSignal.abort();
    await expect(client.propose(1, { signal })).rejects.toMatchObject({ code: 'KONTIKI_PROPOSAL_DROPPED' });
    await expect(client.read('total', { signal })).rejects.toMatchObject({ code: 'KONTIKI_READ_FAILED' });
  });

  it('explains why each member cannot be used in the error of a call that timed out', async () => {
    await nodes.bootstrap(['a']);
    const client = connectTo(['a', 'b'], { requestTimeoutMs: 50 });
    await expect(client.propose(1)).rejects.toMatchObject({
      code: 'KONTIKI_PROPOSAL_DROPPED',
      message: expect.stringMatching(
        /a at a: .*does not accept clients.*b at b: no endpoint is listening at b/,
      ),
    });
    await expect(client.read('total')).rejects.toMatchObject({ code: 'KONTIKI_READ_FAILED' });
    await expect(client.waitForLeader()).rejects.toMatchObject({ code: 'KONTIKI_READ_FAILED' });
  });

  it('closes its session when it is closed, and refuses later calls', async () => {
    const { leader } = await nodes.bootstrap(['a'], served);
    const client = connectTo(['a']);
    await client.propose(1);
    expect(leader.status().sessions).toBe(1);
    await client.close();
    expect(leader.status().sessions).toBe(0);
    await expect(client.propose(1)).rejects.toMatchObject({ code: 'KONTIKI_CLOSED' });
  });
});

it.each([
  [5, 'platform: expected { clock, random, dial }, found 5'],
  [{ dail: () => {} }, 'platform.dail'],
])('connect refuses the platform %j', (platform, problem) => {
  expect(() => connect({ members: membersOf(['a']), platform: platform as never })).toThrow(problem);
});
