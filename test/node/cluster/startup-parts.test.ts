import { expect, it, vi } from 'vitest';
import { AddressAnnouncer } from '../../../src/node/membership/address-announcer.ts';
import { BootstrapCoordinator } from '../../../src/node/membership/bootstrap-coordinator.ts';
import { Bootstrapping } from '../../../src/node/membership/bootstrapping.ts';
import { Joining } from '../../../src/node/membership/joining.ts';
import { NoticeSender } from '../../../src/node/membership/notices.ts';
import type { OwnAddress } from '../../../src/node/membership/own-address.ts';
import type { Envelope, Message } from '../../../src/raft/message.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import { group, replica } from '../../raft/sample-log.ts';
import { Single } from '../../raft/single.ts';
import { ManualClock } from '../manual-clock.ts';

const listed = ['n1', 'n2'].map((id) => ({ id, address: id }));
const envelopeFrom = (id: string, message: Message): Envelope => ({
  clusterId: null,
  group,
  from: replica(id, 1),
  to: replica('n1', 1),
  message,
});

it('a bootstrap coordinator bootstraps once, although the last answer arrives twice', () => {
  const clock = new ManualClock();
  const bootstrap = vi.fn();
  const actions = { bootstrap, mayBootstrap: () => true, send() {}, release() {}, changed() {} };
  const coordinator = new BootstrapCoordinator(
    listed,
    { ...replica('n1', 1), group, metadata: {} },
    clock,
    actions,
  );
  const answer = { kind: 'BootstrapAnswer', empty: true, otherMembers: null } as const;
  coordinator.start();
  for (const id of ['stranger', 'n2', 'n2']) coordinator.onAnswer(envelopeFrom(id, answer), answer);
  expect([bootstrap.mock.calls.length, clock.timersSet]).toEqual([1, 0]);
});

it('a replica no longer coordinates a bootstrap after stop()', () => {
  const clock = new ManualClock();
  const bootstrapping = new Bootstrapping(
    { self: replica('n1', 1), group, listed, metadata: {}, clock, raft: defaultRaftOptions, transport: {} },
    { mayParticipate: () => true, send() {}, bootstrap() {}, changed() {} },
  );
  bootstrapping.start();
  expect([bootstrapping.isCoordinating, clock.timersSet]).toEqual([true, 2]);
  bootstrapping.stop();
  expect([bootstrapping.isCoordinating, clock.timersSet]).toEqual([false, 0]);
});

it('a joining replica sends no join request after stop(), even if its core is drained again', () => {
  const clock = new ManualClock();
  const send = vi.fn();
  const joining = new Joining(
    new Single({ entries: [], cluster: null }).state,
    { clock, metadata: {}, seeds: listed, address: () => 'n1' },
    { send, answered() {}, retired() {}, bootRolledBack() {}, removed() {}, hintsChanged() {} },
  );
  joining.afterDrain();
  clock.advance(5_000);
  expect(send).toHaveBeenCalled();
  send.mockClear();
  joining.stop();
  joining.afterDrain();
  clock.advance(5_000);
  expect([send.mock.calls, clock.timersSet]).toEqual([[], 0]);
});

it('a replica repeats an inconclusive probe of its own address until stop()', async () => {
  const clock = new ManualClock();
  const probe = vi.fn(async () => 'unknown');
  const ownAddress = { probe, conflicting: () => 'elsewhere', in: () => null } as unknown as OwnAddress;
  const actions = { send() {}, moved() {} };
  const announcer = new AddressAnnouncer(new Single().state, { clock, metadata: {}, ownAddress }, actions);
  const probesAfter = async (ms: number): Promise<number> => {
    clock.advance(ms);
    await new Promise(setImmediate);
    return probe.mock.calls.length;
  };
  announcer.afterDrain();
  expect([await probesAfter(0), await probesAfter(9_999), await probesAfter(1)]).toEqual([1, 1, 2]);
  announcer.stop();
  expect(await probesAfter(60_000)).toBe(2);
});

it('a notice sender reports a change of its requesters only when one is added or has stopped asking', () => {
  const clock = new ManualClock();
  const requestersChanged = vi.fn();
  const sender = new NoticeSender(clock, { requestersChanged, send() {} });
  const request = envelopeFrom('n2', { kind: 'BootstrapQuery', members: listed });
  const { state } = new Single();
  for (let second = 0; second < 3; second += 1) {
    sender.answer(request, state, { reason: 'joining', ids: [] });
    clock.advance(1_000);
  }
  expect(requestersChanged).toHaveBeenCalledTimes(1);
  clock.advance(1_000);
  expect(requestersChanged).toHaveBeenCalledTimes(2);
  expect([sender.requestersBesides([]), clock.timersSet]).toEqual([[], 0]);
});

it.each([
  [200, ['BootstrapAnswer']],
  [2_000, []],
])('a bootstrap query from %i ms before the end of the wait gets these answers: %j', (ageMs, expected) => {
  const clock = new ManualClock();
  const sent: string[] = [];
  const transport = { callers: () => [], callsAgainWithinMs: 2_500 };
  const bootstrapping = new Bootstrapping(
    { self: replica('n2', 1), group, listed, metadata: {}, clock, raft: defaultRaftOptions, transport },
    { mayParticipate: () => true, send: (_to, { kind }) => sent.push(kind), bootstrap() {}, changed() {} },
  );
  const query = { kind: 'BootstrapQuery', members: listed } as const;
  clock.advance(2_500 - ageMs);
  bootstrapping.onQuery(envelopeFrom('n1', query), query);
  clock.advance(ageMs - 1);
  expect(sent).toEqual([]);
  clock.advance(1);
  expect(sent).toEqual(expected);
});
