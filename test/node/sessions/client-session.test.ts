import { describe, expect, it } from 'vitest';
import {
  NotLeader,
  OutcomeUnknown,
  ProposalDropped,
  SessionExpired,
  SessionRefused,
} from '../../../src/common/errors.ts';
import type { SessionOutcome } from '../../../src/common/sessions/session-outcome.ts';
import type { Unstamped } from '../../../src/common/sessions/session-record.ts';
import { ClientSession, newSessionToken } from '../../../src/node/sessions/client-session.ts';
import type { SessionToken } from '../../../src/node/sessions/session-token.ts';

const id = { index: 5, salt: 'ab'.repeat(8) };
const executed = (text: string): SessionOutcome => ({
  kind: 'executed',
  result: Buffer.from(text),
  answer: { kind: 'result', value: text },
});
const refused = (reason: Extract<SessionOutcome, { kind: 'refused' }>['reason']): SessionOutcome => ({
  kind: 'refused',
  reason,
  why: 'so',
});

/** Creates a session on a fake node that responds with whatever `answer` returns. */
function setUp(
  answer: (record: Unstamped, attempt: number) => SessionOutcome | Error | Promise<SessionOutcome>,
  resume?: SessionToken,
) {
  const sent: Unstamped[] = [];
  const session = new ClientSession<string, string>(
    {
      encode: (command) => {
        if (command === 'too large') throw new ProposalDropped('too large');
        return Buffer.from(command);
      },
      decode: (result) => Buffer.from(result).toString(),
      propose: async (record) => {
        sent.push(record);
        const given = answer(record, sent.length);
        if (given instanceof Error) throw given;
        return given;
      },
    },
    resume === undefined ? newSessionToken({ id, window: 3 }) : resume,
    { isResumed: resume !== undefined },
  );
  const sequences = () =>
    sent.map((record) =>
      record.kind === 'command' ? [record.sequence, record.lowestUnanswered] : record.kind,
    );
  return { session, sent, sequences };
}
const never = () => new Promise<SessionOutcome>(() => {});

describe('the sequence numbers that a client session gives its commands', () => {
  it('count up from 1, and each command acknowledges the results received before it', async () => {
    const { session, sequences } = setUp(() => executed('ok'));
    for (const command of ['a', 'b', 'c']) await session.propose(command);
    expect(sequences()).toEqual([
      [1, 1],
      [2, 2],
      [3, 3],
    ]);
    expect(session.token).toEqual({
      id: `5.${id.salt}`,
      unanswered: [],
      nextSequence: 4,
      window: 3,
    });
  });

  it('stay unanswered after any error except an oversized command, and are reused by retries', async () => {
    const errors = [new NotLeader(null), new OutcomeUnknown('late'), new ProposalDropped('overwritten')];
    const { session, sequences } = setUp((_record, attempt) => errors[attempt - 1] ?? executed('first'));
    await expect(session.propose('too large')).rejects.toBeInstanceOf(ProposalDropped);
    expect(session.unanswered).toEqual([]);
    await expect(session.propose('x')).rejects.toBeInstanceOf(NotLeader);
    expect([session.lastSequence, session.unanswered]).toEqual([1, [1]]);
    await expect(session.retry('x')).rejects.toBeInstanceOf(OutcomeUnknown);
    await expect(session.retry('x', { sequence: 1 })).rejects.toBeInstanceOf(ProposalDropped);
    expect(await session.retry('x')).toBe('first');
    expect(sequences()).toEqual(Array(4).fill([1, 1]));
    expect(session.unanswered).toEqual([]);
  });

  it('cannot be retried once answered or given up, or if never assigned', async () => {
    const { session } = setUp((_record, attempt) => (attempt === 1 ? executed('ok') : new NotLeader(null)));
    await session.propose('a');
    await expect(session.retry('a')).rejects.toThrow(RangeError);
    await expect(session.retry('a', { sequence: 1 })).rejects.toThrow(
      /cannot retry sequence 1: it is not among the unanswered commands/,
    );
    await expect(session.retry('a', { sequence: 7 })).rejects.toThrow(RangeError);
    await expect(session.propose('b')).rejects.toThrow(NotLeader);
    await expect(session.propose('c')).rejects.toThrow(NotLeader);
    await expect(session.retry('b')).rejects.toThrow(/specify which sequence to retry: 2, 3 are unanswered/);
    session.giveUp(2);
    await expect(session.retry('b', { sequence: 2 })).rejects.toThrow(RangeError);
    await expect(session.retry('c')).rejects.toThrow(NotLeader);
  });
});

describe('the window of a session (its limit on commands in flight)', () => {
  it('is counted from the lowest unanswered command, even if later ones have been answered', async () => {
    const { session, sent } = setUp((record) =>
      record.kind === 'command' && record.sequence === 1 ? never() : executed('ok'),
    );
    const first = session.propose('1');
    await session.propose('2');
    await session.propose('3');
    await expect(session.propose('4')).rejects.toMatchObject({
      code: 'KONTIKI_OVERLOADED',
      reason: 'session-window',
      outcomeKnown: true,
    });
    expect(sent).toHaveLength(3);
    expect([session.unanswered, session.lastSequence]).toEqual([[1], 3]);
    session.giveUp(1);
    expect(await session.propose('4')).toBe('ok');
    void first;
  });
});

describe('the error of a failed command in a client session', () => {
  it('has outcomeKnown set only if no other attempt at the same command can have been applied', async () => {
    const only = setUp(() => refused('session-gone'));
    const error = await only.session.propose('x').catch((e: unknown) => e);
    expect(error).toBeInstanceOf(SessionExpired);
    expect(error).toMatchObject({ reason: 'session-gone', outcomeKnown: true });

    const afterUnknown = setUp((_r, attempt) =>
      attempt === 1 ? new OutcomeUnknown('?') : refused('session-gone'),
    );
    await afterUnknown.session.propose('x').catch(() => {});
    await expect(afterUnknown.session.retry('x')).rejects.toMatchObject({ outcomeKnown: false });

    const afterNotLeader = setUp((_r, attempt) =>
      attempt === 1 ? new NotLeader(null) : refused('session-gone'),
    );
    await afterNotLeader.session.propose('x').catch(() => {});
    await expect(afterNotLeader.session.retry('x')).rejects.toMatchObject({ outcomeKnown: true });

    const resumed = setUp(() => refused('session-gone'), {
      id: `5.${id.salt}`,
      unanswered: [1],
      nextSequence: 2,
      window: 3,
    });
    await expect(resumed.session.retry('x')).rejects.toMatchObject({ outcomeKnown: false });
  });

  it('has an unknown outcome in a session resumed from a token, because the previous holder may have sent the command after saving the token', async () => {
    // As documented, the token is stored with the command before it is sent. That process then crashes.
    const stored = newSessionToken({ id, window: 3 });
    const { session } = setUp(() => refused('session-gone'), JSON.parse(JSON.stringify(stored)));
    await expect(session.propose('x')).rejects.toMatchObject({ outcomeKnown: false });
  });

  it('has an unknown outcome while another attempt at the same command is still in flight', async () => {
    const { session } = setUp((_record, attempt) => (attempt === 1 ? never() : refused('session-gone')));
    void session.propose('x');
    await expect(session.retry('x')).rejects.toMatchObject({ outcomeKnown: false });
  });

  it.each([
    ['session-gone', SessionExpired],
    ['acknowledged', SessionExpired],
    ['result-dropped', SessionExpired],
    ['beyond-window', SessionRefused],
    ['malformed', SessionRefused],
  ] as const)(
    'has the error class that matches the reason for the refusal (reason %s, class %o)',
    async (reason, type) => {
      const { session } = setUp(() => refused(reason));
      await expect(session.propose('x')).rejects.toBeInstanceOf(type);
      await expect(session.retry('x')).rejects.toMatchObject({ reason });
    },
  );
});

describe('closing a client session', () => {
  it('proposes only one close entry, and succeeds if the session no longer exists', async () => {
    for (const outcome of [{ kind: 'closed' } as const, refused('session-gone')]) {
      const { session, sequences } = setUp(() => outcome);
      await session.close();
      await session.close();
      expect(sequences()).toEqual(['close']);
      await expect(session.propose('x')).rejects.toMatchObject({ reason: 'session-gone' });
      expect(sequences()).toEqual(['close']);
    }
  });

  it("makes a later retry of a command fail with an unknown outcome if the command's earlier attempt may have been applied", async () => {
    const { session } = setUp((record) =>
      record.kind === 'close' ? { kind: 'closed' } : new OutcomeUnknown('late'),
    );
    await session.propose('x').catch(() => {});
    await session.close();
    await expect(session.retry('x')).rejects.toMatchObject({ reason: 'session-gone', outcomeKnown: false });
    await expect(session.propose('y')).rejects.toMatchObject({ reason: 'session-gone', outcomeKnown: true });
  });

  it('can be retried after a failure', async () => {
    const { session, sequences } = setUp((_r, attempt) =>
      attempt === 1 ? new NotLeader(null) : { kind: 'closed' },
    );
    await expect(session.close()).rejects.toBeInstanceOf(NotLeader);
    await session.close();
    expect(sequences()).toEqual(['close', 'close']);
  });
});

describe('the token from which a client session can be resumed', () => {
  const valid = { id: `5.${id.salt}`, unanswered: [2, 4], nextSequence: 5, window: 3 };

  it('survives a JSON round trip, and resumes the session where it left off', async () => {
    const { session, sequences } = setUp(() => executed('ok'), JSON.parse(JSON.stringify(valid)));
    expect(session.token).toEqual(valid);
    expect(await session.retry('d', { sequence: 4 })).toBe('ok');
    await expect(session.propose('e')).rejects.toMatchObject({ reason: 'session-window' });
    expect(await session.retry('b')).toBe('ok');
    expect(await session.propose('e')).toBe('ok');
    expect(sequences()).toEqual([
      [4, 2],
      [2, 2],
      [5, 5],
    ]);
  });

  it.each([
    ['a null value', null],
    ['no id', { ...valid, id: undefined }],
    ['an id without salt', { ...valid, id: '5' }],
    ['the id of entry 0', { ...valid, id: `0.${id.salt}` }],
    ['an id with an overlong salt', { ...valid, id: `5.${id.salt}0` }],
    ['a next sequence of 0', { ...valid, nextSequence: 0, unanswered: [] }],
    ['no window', { ...valid, window: undefined }],
    ['an `unanswered` that is not an array', { ...valid, unanswered: 2 }],
    ['a duplicate unanswered sequence', { ...valid, unanswered: [2, 2] }],
    ['unanswered sequences out of order', { ...valid, unanswered: [4, 2] }],
    ['an unanswered sequence that was never assigned', { ...valid, unanswered: [2, 5] }],
    ['an unanswered sequence that is not a number', { ...valid, unanswered: ['2'] }],
    ['unanswered sequences that exceed the window', { ...valid, unanswered: [1, 4] }],
  ])('is refused if it is invalid: %s', (_what, token) => {
    expect(() => setUp(() => executed('ok'), token as never)).toThrow(/invalid session token/);
  });
});
