import { afterEach, expect, it } from 'vitest';
import { type ClientAnswer, decodeClientAnswer } from '../../../src/common/client-protocol/client-answer.ts';
import {
  type ClientRequest,
  encodeClientRequest,
} from '../../../src/common/client-protocol/client-request.ts';
import { msgpackCodec, RaftNode, type StateMachine } from '../../../src/index.ts';
import { nodeRandom } from '../../../src/platform/system/node-random.ts';
import type { AcceptClient, ChannelOwner, ClientChannel } from '../../../src/transport/client-channel.ts';
import { memoryNetwork } from '../../../src/transport/index.ts';
import { singleNode } from '../../support/replicas.ts';
import { ManualClock } from '../manual-clock.ts';

const MiB = 1024 * 1024;
const codec = msgpackCodec<number | Buffer>();
const zeros = Buffer.alloc(5 * MiB);

/** A client whose answers stay in its channel until the test reads them. */
class ManualClient implements ClientChannel {
  readonly version = 1002;
  messageBytesMax: number | undefined;
  queuedBytes = 0;
  isClosed = false;
  readonly #owner: ChannelOwner;
  readonly #queued: Uint8Array[] = [];
  #lastId = 0;

  constructor(accept: AcceptClient) {
    this.#owner = accept(this);
  }

  send(message: Uint8Array): void {
    this.#queued.push(message);
    this.queuedBytes += message.length;
  }

  close(reason: string): void {
    this.isClosed = true;
    this.#owner.closed(reason);
  }

  request(request: ClientRequest, timeoutMs = 3_600_000, isHighPriority = false): void {
    this.#lastId += 1;
    this.#owner.receive(encodeClientRequest({ id: this.#lastId, timeoutMs, isHighPriority }, request));
  }

  /** @param bytes - The size of the answer. A query that is itself a buffer gets an empty answer. */
  query(bytes: number | Buffer, timeoutMs?: number): void {
    const query = codec.encode(bytes);
    this.request({ kind: 'read', consistency: null, maxStalenessMs: null, query }, timeoutMs);
  }

  takeAnswers(): ClientAnswer[] {
    this.queuedBytes = 0;
    return this.#queued
      .splice(0)
      .map(decodeClientAnswer)
      .filter((answer) => answer.kind !== 'news' && answer.kind !== 'notice');
  }
}

let close: () => Promise<void>;
afterEach(() => close());

/** Opens a node whose commands and queries return as many bytes as they ask for. */
async function openNode(answer: (value: Buffer) => unknown = (value) => value, pendingRequestsMax?: number) {
  const clock = new ManualClock();
  const calls = { apply: 0, query: 0 };
  const stateMachine: StateMachine<number, unknown, number | Buffer, unknown> = {
    apply: (bytes) => {
      calls.apply += 1;
      return zeros.subarray(0, bytes);
    },
    query: (bytes) => {
      calls.query += 1;
      return answer(zeros.subarray(0, typeof bytes === 'number' ? bytes : 0));
    },
  };
  const transport = memoryNetwork().transport('a');
  let accept: AcceptClient;
  transport.serveClients = (_group, given) => {
    accept = given;
  };
  const run = async (ms = 500): Promise<void> => {
    for (let turn = 0; turn < 25; turn += 1) {
      clock.advance(ms / 25);
      clock.endTurn();
      await new Promise(setImmediate);
    }
  };
  const node = await RaftNode.open({
    ...singleNode('a'),
    transport,
    stateMachine,
    serveClients: true,
    pendingRequestsMax,
    platform: { clock, random: nodeRandom() },
  });
  close = async () => {
    await Promise.all([node.close(), run()]);
  };
  while (node.status().role !== 'leader') await run();
  const connect = () => new ManualClient(accept);
  const readAll = async (client: ManualClient): Promise<ClientAnswer[]> => {
    const answers: ClientAnswer[] = [];
    for (await run(); client.queuedBytes > 0; await run()) answers.push(...client.takeAnswers());
    return answers;
  };
  const openSession = async (client: ManualClient) => {
    client.request({ kind: 'open-session' });
    const [opened] = await readAll(client);
    if (opened?.kind !== 'session-opened') throw new Error('no session was opened');
    let sequence = 0;
    return (bytes: number, timeoutMs?: number, isHighPriority?: boolean): void => {
      sequence += 1;
      const command = codec.encode(bytes);
      client.request(
        { kind: 'command', session: opened.session, sequence, lowestUnanswered: 1, command },
        timeoutMs,
        isHighPriority,
      );
    };
  };
  return { clock, calls, run, connect, readAll, openSession };
}

const kindsOf = (answers: readonly ClientAnswer[]) => answers.map(({ kind }) => kind);

it.each([
  ['synchronous', (value: Buffer) => value, 1],
  ['asynchronous', async (value: Buffer) => value, 8],
])('%s queries wait while the client is not reading, and each then runs once', async (_, answer, started) => {
  const { calls, run, connect, readAll } = await openNode(answer);
  const client = connect();
  for (let i = 0; i < 12; i += 1) client.query(5 * MiB);
  await run(60_000);
  expect(calls.query).toBe(started);
  expect(kindsOf(await readAll(client))).toEqual(Array(12).fill('answered'));
  expect(calls.query).toBe(12);
});

it('a client that is not reading does not delay the queries of another client', async () => {
  const { connect, readAll } = await openNode();
  const [slow, other] = [connect(), connect()];
  for (const client of [slow, slow, slow, other]) client.query(5 * MiB);
  expect(kindsOf(await readAll(other))).toEqual(['answered']);
});

it('the requests that wait for a slow client count against its own byte limit, and not that of others', async () => {
  const { run, connect, readAll } = await openNode();
  const [slow, other] = [connect(), connect()];
  const fill = (client: ManualClient): void => {
    for (let i = 0; i < 13; i += 1) client.query(zeros);
  };
  const filled = ['failed', ...Array(12).fill('answered')];
  slow.query(5 * MiB);
  await run();
  fill(slow);
  other.query(zeros);
  expect(kindsOf(await readAll(other))).toEqual(['answered']);
  expect(kindsOf(await readAll(slow))).toEqual(['answered', ...filled]);
  fill(other);
  slow.query(zeros);
  expect(kindsOf(await readAll(slow))).toEqual(['failed']);
});

it('the reads that wait for a slow client do not count against `pendingRequestsMax`', async () => {
  const { run, connect, readAll } = await openNode(undefined, 4);
  const [slow, other] = [connect(), connect()];
  const readFive = async () => {
    for (let i = 0; i < 5; i += 1) other.query(1);
    return kindsOf(await readAll(other)).sort();
  };
  const expected = [...Array(4).fill('answered'), 'failed'];
  for (const timeoutMs of [undefined, undefined, undefined, 1000]) slow.query(5 * MiB, timeoutMs);
  await run();
  expect(await readFive()).toEqual(expected);
  expect(kindsOf(await readAll(slow))).toEqual(['answered', 'failed', 'answered', 'answered']);
  expect(await readFive()).toEqual(expected);
});

it('queries whose promises stay pending do not keep later queries from running', async () => {
  const { calls, connect, readAll } = await openNode((value) =>
    value.length > 0 ? value : new Promise(() => {}),
  );
  const client = connect();
  for (let i = 0; i < 500; i += 1) client.query(0);
  client.query(1);
  expect(kindsOf(await readAll(client))).toEqual(['answered']);
  expect(calls.query).toBe(501);
});

it('all results of concurrent commands arrive, and a later command waits until they have been read', async () => {
  const { calls, run, connect, readAll, openSession } = await openNode();
  const client = connect();
  const propose = await openSession(client);
  for (let i = 0; i < 5; i += 1) propose(5 * MiB);
  await run();
  propose(1);
  await run();
  expect(calls.apply).toBe(5);
  expect(kindsOf(await readAll(client))).toEqual(Array(6).fill('applied'));
  expect(calls.apply).toBe(6);
});

it('a deferred request is not executed after its timeout', async () => {
  const { calls, run, connect, readAll, openSession } = await openNode();
  const client = connect();
  const propose = await openSession(client);
  client.query(5 * MiB);
  await run();
  propose(1, 1000);
  client.query(1, 1000);
  await run(2000);
  expect(await readAll(client)).toMatchObject([
    { kind: 'answered' },
    { failure: { message: expect.stringContaining('earlier answers are still being sent') } },
    { failure: { message: expect.stringContaining('the command timed out while earlier answers') } },
  ]);
  expect(calls).toEqual({ apply: 0, query: 1 });
});

it('a closed channel leaves no timer, and its deferred requests are not executed', async () => {
  const { clock, calls, run, connect, openSession } = await openNode();
  const client = connect();
  const propose = await openSession(client);
  client.query(5 * MiB);
  await run();
  propose(1);
  client.query(1);
  await run();
  const timers = clock.timersSet;
  client.close('gone');
  await run();
  // One timer polled the channel, and the other was the timeout of the read.
  expect(clock.timersSet).toBe(timers - 2);
  expect(calls).toEqual({ apply: 0, query: 1 });
});

it("an answer beyond the channel's limit becomes an error that the client does not retry", async () => {
  const { connect, readAll, openSession } = await openNode();
  const client = connect();
  const propose = await openSession(client);
  client.messageBytesMax = 1000;
  client.query(900);
  client.query(1000);
  expect(await readAll(client)).toMatchObject([
    { kind: 'answered' },
    { failure: { code: 'KONTIKI_READ_FAILED', reason: 'too-large' } },
  ]);
  propose(1000);
  expect(await readAll(client)).toMatchObject([{ kind: 'refused', reason: 'result-dropped' }]);
});

it('a client has at most 8192 requests in flight, and may send more once they are answered', async () => {
  const { connect, readAll } = await openNode(undefined, 10_000);
  const client = connect();
  for (let i = 0; i <= 8192; i += 1) client.query(0);
  expect(kindsOf(await readAll(client))).toEqual(['failed', ...Array(8192).fill('answered')]);
  client.query(0);
  expect(kindsOf(await readAll(client))).toEqual(['answered']);
});

it('a client gets an error if its query throws', async () => {
  const { connect, readAll } = await openNode(() => {
    throw new Error('no such key');
  });
  const client = connect();
  client.query(0);
  expect(await readAll(client)).toMatchObject([
    { kind: 'failed', failure: { message: expect.stringContaining('no such key') } },
  ]);
});

it('up to 128 high-priority commands run while the client is not reading, and are answered first', async () => {
  const { calls, run, connect, readAll, openSession } = await openNode();
  const client = connect();
  const propose = await openSession(client);
  propose(5 * MiB);
  propose(2);
  await run();
  for (let i = 0; i < 129; i += 1) propose(1, undefined, true);
  await run();
  // The last three are beyond the session's window, so the ids of the answers show which ones were deferred.
  expect(calls.apply).toBe(128);
  const ids = (await readAll(client)).map((answer) => ('id' in answer ? answer.id : null));
  expect(ids).toEqual([2, ...Array.from({ length: 128 }, (_, at) => 4 + at), 3, 132]);
});
