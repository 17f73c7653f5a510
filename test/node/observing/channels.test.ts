import { channel, tracingChannel } from 'node:diagnostics_channel';
import { afterEach, describe, expect, it } from 'vitest';
import type {
  ApplyMessage,
  EventMessage,
  ProposeMessage,
  RangeMessage,
  StorageWriteMessage,
} from '../../../src/index.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { electedAmong } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';
import { HeldStorage } from '../held-storage.ts';
import { Nodes, Total } from '../nodes.ts';

const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});
const nodes = Nodes.perTest();

function listen(name: string, received: (message: never) => void): void {
  const one = channel(name);
  const listener = (message: unknown): void => received(message as never);
  one.subscribe(listener);
  cleanups.push(() => one.unsubscribe(listener));
}

/** Subscribes to every stage of a tracing channel. */
function listenToAll<Message>(name: string, received: (stage: string, message: Message) => void): void {
  for (const stage of ['start', 'end', 'asyncStart', 'asyncEnd', 'error']) {
    listen(`tracing:${name}:${stage}`, (message) => received(stage, message));
  }
}

describe('the `node:diagnostics_channel` channels of a replica', () => {
  it('publish the same object at every stage of a proposal, from the call to its result', async () => {
    const node = await nodes.openAlone({ group: 'orders' });
    await node.propose(1);
    const stages: string[] = [];
    const messages = new Set<ProposeMessage>();
    const take = (stage: string) => (message: ProposeMessage) => {
      stages.push(stage);
      messages.add(message);
    };
    listenToAll<ProposeMessage>('kontiki:propose', (stage, message) => take(`propose ${stage}`)(message));
    listen('kontiki:append', take('append'));
    listen('kontiki:persist', ({ from, to }: RangeMessage) => stages.push(`persist ${from}..${to}`));
    listen('kontiki:commit', ({ from, to }: RangeMessage) => stages.push(`commit ${from}..${to}`));
    listenToAll<ApplyMessage>('kontiki:apply', (stage, { index }) => stages.push(`apply ${stage} ${index}`));
    expect(await node.propose(41)).toBe(42);
    const index = node.status().lastIndex;
    expect(stages).toEqual([
      'propose start',
      'propose end',
      'append',
      `persist ${index}..${index}`,
      `commit ${index}..${index}`,
      `apply start ${index}`,
      `apply end ${index}`,
      'propose asyncStart',
      'propose asyncEnd',
    ]);
    const [message, ...others] = messages;
    expect(others).toEqual([]);
    expect(message).toEqual({
      id: 'n1',
      group: 'orders',
      payloadBytes: 1,
      entry: { index, term: node.status().term },
      result: 42,
    });
  });

  it('publish the error of a refused proposal, which has no log position', async () => {
    const node = await nodes.openAlone({ pendingRequestsMax: 1 });
    const published: [string, unknown, unknown][] = [];
    listenToAll<ProposeMessage>('kontiki:propose', (stage, { entry, error }) => {
      if (stage === 'error') published.push([stage, entry, (error as Error).name]);
    });
    const [one, other] = await Promise.allSettled([node.propose(1), node.propose(2)]);
    expect([one?.status, other?.status]).toEqual(['fulfilled', 'rejected']);
    expect(published).toEqual([['error', null, 'Overloaded']]);
  });

  it('publish committed ranges on every replica, split by term, with each entry exactly once', async () => {
    const ranges = new Map<string, RangeMessage[]>();
    listen('kontiki:commit', (message: RangeMessage) => {
      ranges.set(message.id, [...(ranges.get(message.id) ?? []), message]);
    });
    const {
      nodes: all,
      leader,
      followers,
    } = await nodes.bootstrap(['n1', 'n2', 'n3'], () => ({
      raft: { electionTimeoutMinMs: 1_500, electionTimeoutMaxMs: 3_000 },
    }));
    await leader.propose(1);
    await leader.close();
    const next = await electedAmong(followers);
    await next.propose(1);
    const { commitIndex, term } = next.status();
    // The status is current at once, but the channel publishes only at the end of the event-loop turn.
    await until(() => followers.every(({ id }) => ranges.get(id)?.at(-1)?.to === commitIndex));
    for (const { id } of all.filter((node) => node !== leader)) {
      const published = ranges.get(id) ?? [];
      expect(published[0]?.from).toBe(1);
      expect(published.at(-1)).toMatchObject({ to: commitIndex, term });
      for (const [position, { from, to, term: rangeTerm }] of published.entries()) {
        expect(to).toBeGreaterThanOrEqual(from);
        const before = published[position - 1];
        if (before === undefined) continue;
        expect(from).toBe(before.to + 1);
        expect(rangeTerm).toBeGreaterThanOrEqual(before.term);
      }
    }
  });

  it('let a subscriber wrap apply, including the wrappers of earlier subscribers', async () => {
    const applied: string[] = [];
    const machine = new (class extends Total {
      override apply(amount: number): number {
        applied.push('apply');
        return super.apply(amount);
      }
    })();
    const node = await nodes.openAlone({ stateMachine: machine });
    for (const name of ['inner', 'outer']) {
      listen('tracing:kontiki:apply:start', (message: ApplyMessage) => {
        const { around } = message;
        message.around = (call) => {
          applied.push(name);
          return around === null ? call() : around(call);
        };
      });
    }
    expect(await node.propose(3)).toBe(3);
    expect(applied).toEqual(['outer', 'inner', 'apply']);
  });

  it('publish the async end of an apply only when its promise has settled', async () => {
    const stages: string[] = [];
    listenToAll<ApplyMessage>('kontiki:apply', (stage, message) =>
      stages.push(`${stage} ${'result' in message ? message.result : '-'}`),
    );
    let release: (value: number) => void = () => {};
    const stateMachine = {
      apply: () => new Promise<number>((resolve) => (release = resolve)),
      query: () => 0,
    };
    const node = await nodes.openAlone({ stateMachine });
    const result = node.propose(1);
    await until(() => stages.length === 2);
    expect(stages).toEqual(['start -', 'end -']);
    release(7);
    expect(await result).toBe(7);
    expect(stages.slice(2)).toEqual(['asyncStart 7', 'asyncEnd 7']);
  });

  it.each([
    [
      'throws',
      () => {
        throw new Error('no such account');
      },
      ['start', 'error no such account', 'end no such account'],
    ],
    [
      'rejects',
      () => Promise.reject(new Error('no such account')),
      ['start', 'end', 'error no such account', 'asyncStart no such account', 'asyncEnd no such account'],
    ],
  ])('publish the error of an apply that %s, which still stops the node', async (_how, apply, expected) => {
    const stages: string[] = [];
    listenToAll<ApplyMessage>('kontiki:apply', (stage, { error }) =>
      stages.push(error === undefined ? stage : `${stage} ${(error as Error).message}`),
    );
    const node = await nodes.openAlone({ stateMachine: { apply, query: () => 0 } });
    await expect(node.propose(1)).rejects.toMatchObject({ code: 'KONTIKI_OUTCOME_UNKNOWN' });
    await expect(node.propose(1)).rejects.toMatchObject({ code: 'KONTIKI_CLOSED' });
    expect(stages).toEqual(expected);
  });

  it('publish every storage write, including one that fails', async () => {
    const storage = new HeldStorage();
    const node = await nodes.openAlone({ storage });
    await node.propose(1);
    const published: [string, number, number, unknown][] = [];
    listenToAll<StorageWriteMessage>('kontiki:storage-write', (stage, { entries, bytes, error }) => {
      if (stage !== 'asyncStart' && stage !== 'end')
        published.push([stage, entries, bytes, (error as Error)?.message]);
    });
    await node.propose(1);
    expect(published).toEqual([
      ['start', 1, 17, undefined],
      ['asyncEnd', 1, 17, undefined],
    ]);
    storage.holding = true;
    const lost = node.propose(1).catch(() => null);
    await until(() => storage.waiting === 1);
    storage.failAll();
    await until(() => published.some(([stage]) => stage === 'error'));
    expect(published.slice(2, 5)).toEqual([
      ['start', 1, 17, undefined],
      ['error', 1, 17, 'the disk is gone'],
      ['asyncEnd', 1, 17, 'the disk is gone'],
    ]);
    await nodes.close();
    await lost;
  });

  it('publish node events even if the node has no listener for them', async () => {
    const events: EventMessage[] = [];
    listen('kontiki:event', (message: EventMessage) => events.push(message));
    const node = await nodes.openAlone({ storage: memoryStorage() });
    await node.propose(1);
    await node.snapshot();
    await node.close();
    const names = events
      .filter(({ id, group }) => id === 'n1' && group === 'default')
      .map(({ name }) => name);
    expect(names).toContain('snapshot-taken');
    expect(names.at(-1)).toBe('stopped');
    const leaderChanged = events.find(({ name }) => name === 'leader-changed');
    expect(leaderChanged?.event).toMatchObject({ leader: 'n1' });
  });

  it('do not trace a proposal that started while there were no subscribers', async () => {
    const node = await nodes.openAlone();
    const propose = tracingChannel('kontiki:propose');
    expect(propose.hasSubscribers).toBe(false);
    expect(await node.propose(1)).toBe(1);
    // A late subscriber receives nothing about a proposal that has already started.
    const received: unknown[] = [];
    const result = node.propose(1);
    listen('kontiki:append', (message) => received.push(message));
    listenToAll('kontiki:propose', (stage) => received.push(stage));
    await result;
    expect(received).toEqual([]);
  });
});
