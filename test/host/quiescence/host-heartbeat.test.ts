import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { IncomingHeartbeat, OutgoingHeartbeats } from '../../../src/host/host-heartbeat.ts';
import type { IdleState } from '../../../src/raft/quiescence.ts';
import { plainHeartbeatBody } from './heartbeat-body.ts';

/** Reads a body as release 0.1.0 does: as one JSON text. */
function parsedWhole(body: Uint8Array) {
  const lists: [string, number, number][][] = JSON.parse(Buffer.from(body).toString());
  return lists.map((list) => new Map(list.map(([group, term, index]) => [group, { term, index }])));
}

it('a receiver ends up with the lists of the sender, whichever heartbeats are lost and whichever release reads or writes them', async () => {
  const step = fc.record({
    field: fc.constantFrom('led' as const, 'followed' as const),
    // The names `Aa` and `BB` have the same hash, and so share a line.
    group: fc.constantFrom('Aa', 'BB', 'AaAa', 'BBBB', 'AaBB', 'orders', '"\n],[\n'),
    index: fc.option(fc.integer({ min: 1, max: 2 }), { freq: 3 }),
    arrives: fc.constantFrom('never', 'in lines', 'plain'),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
      const outgoing = new OutgoingHeartbeats();
      const incoming = new IncomingHeartbeat();
      const lists = { led: new Map<string, IdleState>(), followed: new Map<string, IdleState>() };
      for (const { field, group, index, arrives } of steps) {
        if (index === null) {
          outgoing.unlist('b', field, group);
          lists[field].delete(group);
        } else {
          outgoing.list('b', field, group, { term: 1, index });
          lists[field].set(group, { term: 1, index });
        }
        const body = outgoing.bodyFor('b');
        expect(parsedWhole(body)).toEqual([lists.led, lists.followed]);
        expect(outgoing.has('b')).toBe(lists.led.size + lists.followed.size > 0);
        if (arrives === 'never') continue;
        const unlisted = (['led', 'followed'] as const).flatMap((one) =>
          [...incoming[one]]
            .filter(([name, still]) => lists[one].get(name)?.index !== still.index)
            .map(([name]) => name),
        );
        expect(incoming.update(arrives === 'plain' ? plainHeartbeatBody(lists) : body)?.sort()).toEqual(
          unlisted.sort(),
        );
        expect([incoming.led, incoming.followed]).toEqual([lists.led, lists.followed]);
      }
    }),
    { numRuns: 50 },
  );
});

it('one change among 2,000 listed groups makes both sides process only a small part of the heartbeat', () => {
  const outgoing = new OutgoingHeartbeats();
  const incoming = new IncomingHeartbeat();
  for (let at = 0; at < 2000; at += 1) outgoing.list('b', 'led', `g${at}`, { term: 1, index: 1 });
  incoming.update(outgoing.bodyFor('b'));
  using stringify = vi.spyOn(JSON, 'stringify');
  using parse = vi.spyOn(JSON, 'parse');
  outgoing.unlist('b', 'led', 'g7');
  const body = outgoing.bodyFor('b');
  const unlisted = incoming.update(body);
  const texts = [
    ...stringify.mock.results.map(({ value }) => value),
    ...parse.mock.calls.map(([text]) => text),
  ];
  expect(unlisted).toEqual(['g7']);
  expect(texts.join('').length).toBeLessThan(body.length / 20);
});

it.each(['', '[[\n["a",1]\n],[\n\n]]', '[[\n["a",1,1],\nx\n],[\n\n]]', '[[1],[]]'])(
  'the malformed body %j leaves the lists as they were',
  (text) => {
    const incoming = new IncomingHeartbeat();
    const led = new Map([['orders', { term: 1, index: 1 }]]);
    incoming.update(plainHeartbeatBody({ led, followed: new Map() }));
    expect([incoming.update(Buffer.from(text)), incoming.led]).toEqual([null, led]);
  },
);
