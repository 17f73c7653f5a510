import { pino } from 'pino';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { Closed, NotLeader, OutcomeUnknown, Overloaded, ReadFailed } from '../../../src/index.ts';
import { onUnhandledEvent } from '../../../src/node/status/unhandled-events.ts';
import { thrownValues } from '../../platform/thrown-values.ts';
import { Nodes, next, type Options, Total } from '../nodes.ts';

let nodes: Nodes;
afterEach(() => nodes.close());

/** Opens a single-node cluster that logs to the returned `lines`. */
async function open(methods: Partial<Total>, options: Partial<Options> = {}) {
  nodes = new Nodes();
  const lines: string[] = [];
  const node = await nodes.openAlone({
    id: 'a',
    stateMachine: Object.assign(new Total(), methods),
    serveClients: true,
    logger: pino({ level: 'warn' }, { write: (line: string) => lines.push(line) }),
    ...options,
  });
  return { node, lines };
}

describe.each(thrownValues)('user code throws %s', (_name, create, text) => {
  const fail = (): never => {
    throw create();
  };

  it('in apply: the node stops with StateMachineFailed, and logs that', async () => {
    const { node, lines } = await open({ apply: fail });
    const stopped = next(node, 'stopped');
    await expect(node.propose(1)).rejects.toThrow();
    const { error } = await stopped;
    expect([error?.name, error?.message]).toEqual(['StateMachineFailed', expect.stringMatching(text)]);
    expect(lines.at(-1)).toMatch(/failed on entry/);
  });

  it('in query, a codec or snapshot: only the call fails', async () => {
    const { node, lines } = await open(
      { query: fail, snapshot: fail },
      { resultCodec: { encode: fail, decode: fail } },
    );
    await using client = connect({
      members: [{ id: 'a', address: 'a' }],
      platform: { dial: nodes.network.dial },
    });
    const failure = await client.read(null).then(null, (error: Error) => [error.name, error.message]);
    expect(failure).toEqual(['ReadFailed', expect.stringMatching(text)]);
    await expect(client.propose(1)).rejects.toMatchObject({
      reason: 'result-dropped',
      message: expect.stringMatching(/its result cannot be encoded: \S/),
    });
    expect(await node.snapshot().then(null, () => 'rejected')).toBe('rejected');
    expect(await node.propose(1)).toBe(2);
    expect(lines.map((line) => JSON.parse(line).msg)).toEqual([
      expect.stringMatching(/result cannot be stored/),
      expect.stringMatching(/snapshot failed/),
    ]);
  });

  it('in snapshot, without a listener or logger: the process gets a warning', () => {
    const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const event = { index: 1, origin: 'taken', error: create() } as const;
    onUnhandledEvent('replica a', { name: 'snapshot-failed', event }, false);
    expect(emitWarning.mock.calls).toEqual([[expect.stringMatching(text), { type: 'KontikiWarning' }]]);
    emitWarning.mockRestore();
  });
});

describe.each([
  ['throws', raise],
  ['rejects with', (error: Error) => Promise.reject(error) as never],
])("a query that calls another group %s that group's error", (_name, fail) => {
  it.each([
    [new Closed(), 'query-failed'],
    [new NotLeader(null), 'query-failed'],
    [new OutcomeUnknown('no answer'), 'query-failed'],
    [new ReadFailed('too old', { reason: 'behind' }), 'query-failed'],
    [new ReadFailed('restored', { reason: 'cluster-changed' }), 'query-failed'],
    [new Overloaded('pending-requests', 'busy'), 'pending-requests'],
  ])('%s: the query runs once, and the client gets the reason %s', async (error, reason) => {
    const query = vi.fn(() => fail(error));
    await open({ query });
    await using client = connect({
      members: [{ id: 'a', address: 'a' }],
      platform: { dial: nodes.network.dial },
      requestTimeoutMs: 2000,
    });
    await expect(client.read(null)).rejects.toMatchObject({
      reason,
      message: expect.stringContaining(error.message),
    });
    expect(query).toHaveBeenCalledOnce();
  });
});

function raise(error: Error): never {
  throw error;
}
