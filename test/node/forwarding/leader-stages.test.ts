import { expect, it, vi } from 'vitest';
import { ForwardedProposals } from '../../../src/node/proposals/forwarding/forwarded-proposals.ts';
import { LeaderStages } from '../../../src/node/proposals/leader-stages.ts';
import { cachedEntry } from '../../../src/raft/log/log.ts';
import { replica } from '../../raft/sample-log.ts';
import { Single } from '../../raft/single.ts';

/** Returns a leader whose gate has room for so many commands. `forward` offers it three, always in the same request. */
function setUp(room: number) {
  const { core, state, now } = new Single().lead();
  const parts = {
    agreement: { pausesProposals: false },
    plugin: { offer: vi.fn(() => 'passed') },
    sessions: { stamps: { catchUp: vi.fn() } },
    instruments: { appended: vi.fn() },
  };
  const stages = new LeaderStages(parts, { ...parts, core, clock: { now: () => now }, last: core });
  const gate = { admit: vi.fn(() => room) };
  const answers: unknown[] = [];
  const forwarded = new ForwardedProposals(state, {
    weights: null,
    gate,
    stages,
    propose: (proposals, from, isHighPriority) => stages.append(now, proposals, isHighPriority, from),
    send: (_to, answer) => answers.push(answer.reason ?? answer.count ?? 'all'),
    takesPartialAnswers: () => true,
  });
  const payload = Uint8Array.of(1);
  const forward = ({ kind = 'command', isHighPriority = false } = {}): void => {
    const proposals = Array(3).fill({ kind, payload });
    const request = { requestId: { boot: 1, sequence: 1 }, leaderTerm: state.hardState.term, proposals };
    forwarded.receive(replica('n2'), request, isHighPriority);
  };
  return { ...parts, state, stages, gate, answers, payload, forward };
}

it.each([
  [3, false, 'all', [3]],
  [2, false, 2, [2]],
  [0, false, 'transferring-leadership', []],
  [0, true, 'all', [3]],
])(
  'with room for %i (high priority: %s), a request and its repeat are answered with %s',
  (room, isHighPriority, answer, appended) => {
    const { answers, instruments, forward } = setUp(room);
    forward({ isHighPriority });
    forward({ isHighPriority });
    expect(answers).toEqual([answer, answer]);
    expect(instruments.appended.mock.calls.map(([count]) => count)).toEqual(appended);
  },
);

it('a request is deferred during an activation', () => {
  const { agreement, answers, forward } = setUp(3);
  agreement.pausesProposals = true;
  forward();
  expect(answers).toEqual(['transferring-leadership']);
});

it.each([
  [3, 'all'],
  [2, 2],
])(
  'a request that waits for its admission passes the gate once, and is answered when %i are released',
  (count, answer) => {
    const { plugin, gate, answers, forward } = setUp(3);
    plugin.offer.mockReturnValue('waiting');
    forward();
    forward();
    expect(answers).toEqual([]);
    const [, , batch] = plugin.offer.mockReturnValue('passed').mock.lastCall;
    batch.release(batch.take().slice(0, count));
    expect(answers).toEqual([answer]);
    expect(gate.admit).toHaveBeenCalledOnce();
  },
);

it.each(['command', 'session'])('a forwarded %s is copied, and appended without a timestamp', (kind) => {
  const { sessions, state, payload, forward } = setUp(3);
  forward({ kind });
  expect(sessions.stamps.catchUp).not.toHaveBeenCalled();
  expect(cachedEntry(state.log, state.log.lastIndex).payload.buffer).not.toBe(payload.buffer);
});

it.each([
  ['command', 0],
  ['session', 1],
])("`stampBefore` a forwarded %s updates the sessions' time %i times", (kind, times) => {
  const { stages, sessions, payload } = setUp(3);
  stages.stampBefore([{ kind, payload }]);
  expect(sessions.stamps.catchUp).toHaveBeenCalledTimes(times);
});
