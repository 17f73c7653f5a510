import { deserialize, serialize } from 'node:v8';
import { afterEach, describe, expect, it } from 'vitest';
import { RaftNode, snapshotPolicy } from '../../../src/index.ts';
import { singleNode } from '../../support/replicas.ts';

type Payment = { readonly pay: string };

const open: RaftNode<Payment, string, null, readonly string[]>[] = [];
afterEach(async () => {
  await Promise.all(open.splice(0).map((node) => node.close()));
});

/** Opens a node whose state machine records each payee and returns a confirmation. */
async function bank(changes: object = {}) {
  const paid: string[] = [];
  const node = await RaftNode.open<Payment, string, null, readonly string[]>({
    ...singleNode('n1'),
    stateMachine: {
      apply: ({ pay }) => {
        paid.push(pay);
        return `paid ${pay}`;
      },
      query: () => paid,
      snapshot: () => [Buffer.from(paid.join())],
      restore: async () => {},
    },
    ...changes,
  });
  open.push(node);
  await node.waitForLeader();
  return { node, paid };
}

const otherCommandRefusal = {
  code: 'KONTIKI_SESSION_REFUSED',
  reason: 'other-command',
  message: expect.stringMatching(/entry 4 applied a different command with sequence 1/),
};

/** Proposes a first attempt, and returns a function with which another holder of its session retries it. */
async function retrierOf(codec, first) {
  const { node } = await bank({ codec });
  const session = await node.session();
  const resume = { ...session.token, unanswered: [1], nextSequence: 2 };
  await session.propose(first);
  return async (command) => (await node.session({ resume })).retry(command);
}

describe('two clients that use the same session', () => {
  class Account {
    #name: string;
    isOpen = true;
    constructor(name: string) {
      this.#name = name;
    }
    static nameOf = (account: Account) => account.#name;
  }

  it.each([
    ['Temporal', Temporal.PlainDate.from, String],
    ['a private field', (text) => new Account(text), Account.nameOf],
    [
      'a map of Temporal',
      (text) => new Map([[0, Temporal.PlainDate.from(text)]]),
      (map) => String(map.get(0)),
    ],
  ])('are detected if their commands differ only in %s', async (_, parse, print) => {
    const codec = {
      encode: (command) => Buffer.from(JSON.stringify({ ...command, on: print(command.on) })),
      decode(bytes) {
        const command = JSON.parse(Buffer.from(bytes).toString());
        return { ...command, on: parse(command.on) };
      },
    };
    const retry = await retrierOf(codec, { pay: 'ann', on: parse('2027-01-01') });
    await expect(retry({ pay: 'ann', on: parse('2027-01-02') })).rejects.toMatchObject({
      reason: 'other-command',
    });
    expect(await retry({ on: parse('2027-01-01'), pay: 'ann' })).toBe('paid ann');
  });

  it('are detected under a codec that never repeats its bytes, which still accepts a retry', async () => {
    let nonce = 0;
    const codec = {
      encode: (command) => Buffer.from(JSON.stringify([++nonce, command])),
      decode(bytes) {
        const [, { pay, on }] = JSON.parse(Buffer.from(bytes).toString());
        return { pay, on: Temporal.PlainDate.from(on) };
      },
    };
    const retry = await retrierOf(codec, { pay: 'ann', on: '2027-01-01' });
    await expect(retry({ pay: 'ann', on: '2027-01-02' })).rejects.toMatchObject({ reason: 'other-command' });
    expect(await retry({ pay: 'ann', on: '2027-01-01' })).toBe('paid ann');
  });

  it('are not suspected if the errors in two attempts differ only in their stacks', async () => {
    const codec = { encode: serialize, decode: deserialize };
    const rest = { pay: 'ann', pattern: /a/, bytes: new ArrayBuffer(1) };
    const retry = await retrierOf(codec, { ...rest, because: new Error('late') });
    expect(await retry({ ...rest, because: new Error('late') })).toBe('paid ann');
  });

  it('are detected: the second to use a sequence number is refused, and its command is not applied', async () => {
    const { node, paid } = await bank();
    const old = await node.session();
    const fresh = await node.session({ resume: old.token });
    expect(await old.propose({ pay: 'ann' })).toBe('paid ann');
    // A resumed session cannot rule out that the command was sent before the token was passed on.
    await expect(fresh.propose({ pay: 'bob' })).rejects.toMatchObject({
      ...otherCommandRefusal,
      outcomeKnown: false,
    });
    expect(
      await (await node.session({ resume: { ...fresh.token, unanswered: [1] } })).retry({ pay: 'ann' }),
    ).toBe('paid ann');
    expect(paid).toEqual(['ann']);
  });

  it('are detected when the client that opened the session is the second to use a sequence number, and it learns that its command was not applied', async () => {
    const { node, paid } = await bank();
    const old = await node.session();
    await (await node.session({ resume: old.token })).propose({ pay: 'ann' });
    await expect(old.propose({ pay: 'bob' })).rejects.toMatchObject({
      ...otherCommandRefusal,
      outcomeKnown: true,
    });
    expect(paid).toEqual(['ann']);
  });

  it('are detected even if the result of the first command under their shared sequence number was not stored', async () => {
    const { node } = await bank({ sessionResultBytesMax: 1 });
    const old = await node.session();
    const { token } = old;
    await old.propose({ pay: 'ann' });
    await expect((await node.session({ resume: token })).propose({ pay: 'bob' })).rejects.toMatchObject(
      otherCommandRefusal,
    );
    const again = (await node.session({ resume: token })).propose({ pay: 'ann' });
    await expect(again).rejects.toMatchObject({ reason: 'result-dropped' });
  });
});

describe('a client that resumes its session', () => {
  it('gets the original result on a retry, even if it now encodes the same command to different bytes', async () => {
    let spaces = 0;
    const codec = {
      encode: (command: Payment) => Buffer.from(JSON.stringify(command, null, spaces)),
      decode: (bytes: Uint8Array) => JSON.parse(bytes.toString()),
    };
    const { node } = await bank({ codec });
    const session = await node.session();
    const { token } = session;
    await session.propose({ pay: 'ann' });
    spaces = 2;
    const resumed = await node.session({ resume: token });
    expect(await resumed.propose({ pay: 'ann' })).toBe('paid ann');
  });

  it.each([
    ['read from disk', { raft: { cacheBytesMax: 1 } }, 'other-command'],
    ['skipped once that entry is compacted', { snapshots: snapshotPolicy({ keepEntries: 0 }) }, null],
  ])(
    'is refused for a different command under a used sequence number, but only while the first attempt is still in the log (comparison %s)',
    async (_where, changes, reason) => {
      const { node } = await bank(changes);
      const session = await node.session();
      const { token } = session;
      await session.propose({ pay: 'ann' });
      await node.propose({ pay: 'eve' });
      if (reason === null) await node.snapshot();
      const other = (await node.session({ resume: token })).propose({ pay: 'bob' });
      if (reason === null) expect(await other).toBe('paid ann');
      else await expect(other).rejects.toMatchObject({ reason });
    },
  );
});
