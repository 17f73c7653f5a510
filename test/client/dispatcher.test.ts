import { expect, it, vi } from 'vitest';
import { Simulation } from '../../lab/worlds/world/simulated/engine/simulation.ts';
import { AddressHistory } from '../../src/client/address-history.ts';
import { ClientCall } from '../../src/client/client-call.ts';
import { Dispatcher } from '../../src/client/dispatcher.ts';
import { type Outcome, ReplicaLink } from '../../src/client/replica-link.ts';
import { encodeClientAnswer } from '../../src/common/client-protocol/client-answer.ts';
import type { ClientRequest } from '../../src/common/client-protocol/client-request.ts';
import { Closed, ReadFailed } from '../../src/common/errors.ts';
import type { Dial, DialOwner } from '../../src/transport/client-channel.ts';
import { ManualClock } from '../node/manual-clock.ts';

const members = ['a', 'b'].map((id) => ({ id, address: id }));

/** Returns settings whose connections the test controls through `dials`. The reconnect backoff is long. */
function setUp() {
  const clock = new ManualClock();
  const dials: DialOwner[] = [];
  const dial: Dial = (_to, _hello, owner) => {
    dials.push(owner);
    return { queuedBytes: 0, send: () => {}, close: (reason) => owner.closed(reason) };
  };
  const random = new Simulation({ seed: 1 }).random.stream('client');
  const settings = { clock, random, dial, group: 'default', reconnectFromMs: 60_000, reconnectToMs: 60_000 };
  return { clock, dials, settings };
}

/** A call that records the outcomes that reach it. */
class RecordingCall extends ClientCall<void> {
  readonly outcomes: Outcome[] = [];

  nextRequest = (): ClientRequest => ({ kind: 'open-session' });

  end(error: Error): void {
    this.request.fail(error);
  }

  protected onDelivered(outcome: Outcome): void {
    this.outcomes.push(outcome);
  }

  protected unfinishedError = (): Closed => new Closed();
}

it('a call gives up on a former leader that knows the new term 250 ms after the client has learned of a new one', () => {
  const { clock, dials, settings } = setUp();
  const dispatcher = new Dispatcher(members, settings, 10_000);
  const announce = (term: number, leader: string): void => {
    const update = {
      term,
      leader: { id: leader, address: leader },
      members,
      membersSince: 1,
      clusterId: '1'.repeat(16),
    };
    for (const owner of dials) owner.receive(encodeClientAnswer({ kind: 'news', ...update }));
  };
  for (const [at, { id }] of members.entries())
    dials[at]?.opened({ id, clusterId: 'one', messageBytesMax: 1000 });
  announce(1, 'a');
  const call = new RecordingCall(dispatcher, { timeoutMs: 10_000 }, () => {});
  const onOutcome = vi.spyOn(call, 'onOutcome');
  dispatcher.dispatch(call);
  announce(2, 'b');
  clock.advance(249);
  expect(onOutcome).not.toHaveBeenCalled();
  clock.advance(1);
  expect(onOutcome.mock.calls).toEqual([
    [{ kind: 'lost', why: 'the client switched to b before an answer arrived' }],
  ]);
});

it('a call that has ended ignores a late outcome, and schedules no retry', async () => {
  const { clock, settings } = setUp();
  const call = new RecordingCall(new Dispatcher(members, settings, 10_000), { timeoutMs: 10_000 }, () => {});
  call.end(new Closed());
  await expect(call.promise).rejects.toBeInstanceOf(Closed);
  const { timersSet } = clock;
  call.onOutcome({ kind: 'lost', why: 'cut' });
  call.onOutcome({ kind: 'answered', payload: new Uint8Array(0) });
  expect([call.outcomes, clock.timersSet]).toEqual([[], timersSet]);
});

it('waitForLeader dials again soon if the refusal answers a dial that began before the call', async () => {
  const { clock, dials, settings } = setUp();
  const dispatcher = new Dispatcher(members.slice(0, 1), settings, 10_000);
  const refuse = (owner: DialOwner | undefined): void => {
    owner?.refused?.('not-trusted');
    owner?.closed('refused');
  };
  refuse(dials[0]);
  clock.advance(120_000);
  const waiting = dispatcher.waitForLeader({ timeoutMs: 10_000 });
  refuse(dials[1]);
  clock.advance(500);
  expect(dials).toHaveLength(3);
  refuse(dials[2]);
  await expect(waiting).rejects.toBeInstanceOf(ReadFailed);
});

it('a link that has reconnected before its backoff ended does not dial a second connection', () => {
  const { clock, dials, settings } = setUp();
  const link = new ReplicaLink('a', settings, { progress: { seenIndex: 0 }, onTopologyUpdate: () => {} });
  link.setAddresses(['a']);
  dials[0]?.closed('cut');
  link.reconnect();
  link.recheck();
  clock.advance(120_000);
  expect(dials).toHaveLength(2);
});

it('an address counts as a load balancer until 20 dials in a row have reached another replica', () => {
  const history = new AddressHistory();
  history.replace(['a']);
  const miss = (): void => history.onFailed('a', 'b answered', { reason: 'other-receiver', dialledAt: 0 });
  for (let count = 0; count < 19; count += 1) miss();
  expect([history.mayBeBalanced, history.refusal]).toEqual([true, null]);
  miss();
  expect([history.mayBeBalanced, history.refusal?.reason]).toEqual([false, 'other-receiver']);
  history.onReached('a');
  expect([history.mayBeBalanced, history.refusal]).toEqual([true, null]);
});
