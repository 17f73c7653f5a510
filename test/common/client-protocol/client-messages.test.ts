import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  type ClientAnswer,
  decodeClientAnswer,
  encodeClientAnswer,
} from '../../../src/common/client-protocol/client-answer.ts';
import { errorOf, failureOf } from '../../../src/common/client-protocol/client-failure.ts';
import {
  type ClientRequest,
  decodeClientRequest,
  encodeClientRequest,
} from '../../../src/common/client-protocol/client-request.ts';
import { KontikiError, NotLeader, Overloaded, TooStale } from '../../../src/common/errors.ts';
import { MalformedFrame } from '../../../src/transport/errors.ts';

const count = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
const session = fc.record({ index: count, salt: fc.stringMatching(/^[0-9a-f]{16}$/) });
const bytes = fc.uint8Array({ maxLength: 300 });
const member = fc.record({
  id: fc.stringMatching(/^[A-Za-z0-9._-]{1,64}$/),
  address: fc.stringMatching(/^[ -~]{1,255}$/),
});

const requests: fc.Arbitrary<ClientRequest> = fc.oneof(
  fc.constant({ kind: 'open-session' } as const),
  fc.record({ kind: fc.constant('close-session' as const), session }),
  fc
    .record({
      kind: fc.constant('command' as const),
      session,
      sequence: count,
      lowestUnanswered: count,
      command: bytes,
    })
    .map((one) => ({ ...one, lowestUnanswered: Math.min(one.sequence, one.lowestUnanswered) })),
  fc.record({
    kind: fc.constant('read' as const),
    consistency: fc.constantFrom(null, 'linearizable', 'lease', 'local'),
    maxStalenessMs: fc.option(fc.double({ min: 0, max: 1e9, noNaN: true }).map((ms) => ms + 0)),
    query: bytes,
  }),
);

const answers: fc.Arbitrary<ClientAnswer> = fc.oneof(
  fc.record({
    kind: fc.constant('news' as const),
    term: fc.nat(),
    leader: fc.option(member),
    members: fc.array(member, { maxLength: 64 }),
    membersSince: fc.nat(),
    clusterId: fc.constantFrom(null, '0123456789abcdef'),
  }),
  fc.record({
    kind: fc.constant('session-opened' as const),
    id: fc.nat(),
    appliedIndex: fc.nat(),
    session,
    window: count,
  }),
  fc.record({ kind: fc.constant('session-closed' as const), id: fc.nat(), appliedIndex: fc.nat() }),
  fc.record({
    kind: fc.constant('applied' as const),
    id: fc.nat(),
    appliedIndex: fc.nat(),
    isRefusal: fc.boolean(),
    payload: bytes,
  }),
  fc.record({ kind: fc.constant('answered' as const), id: fc.nat(), appliedIndex: fc.nat(), payload: bytes }),
  fc.record({
    kind: fc.constant('refused' as const),
    id: fc.nat(),
    appliedIndex: fc.nat(),
    reason: fc.constantFrom('session-gone', 'acknowledged', 'result-dropped', 'other-command'),
    why: fc.stringMatching(/^[ -~]{0,255}$/),
  }),
  fc.record({
    kind: fc.constant('failed' as const),
    id: fc.nat(),
    appliedIndex: fc.nat(),
    failure: fc.record({
      code: fc.constantFrom('KONTIKI_NOT_LEADER', 'KONTIKI_OVERLOADED', 'KONTIKI_TOO_STALE'),
      message: fc
        .string({ unit: 'grapheme', maxLength: 4096 })
        .map((text) => text.slice(0, 4096).toWellFormed()),
      reason: fc.constantFrom('', 'disk-backlog'),
      provenMs: fc.option(fc.nat()),
    }),
  }),
);

it('a client request survives encoding and decoding', async () => {
  await fc.assert(
    fc.property(count, count, requests, (id, timeoutMs, request) => {
      const head = { id, timeoutMs, ...('query' in request && { appliedIndexMin: id }) };
      expect(decodeClientRequest(new Uint8Array(encodeClientRequest(head, request)))).toEqual({
        head,
        request,
      });
    }),
  );
});

it('an answer to a client survives encoding and decoding', async () => {
  await fc.assert(
    fc.property(answers, (answer) => {
      expect(decodeClientAnswer(new Uint8Array(encodeClientAnswer(answer)))).toEqual(answer);
    }),
  );
});

it('decoding corrupt or random bytes throws no error other than MalformedFrame', async () => {
  const genuine = fc.oneof(
    fc.tuple(count, requests).map(([id, request]) => encodeClientRequest({ id, timeoutMs: 1 }, request)),
    answers.map(encodeClientAnswer),
  );
  const damaged = fc
    .tuple(genuine, fc.nat(), fc.nat({ max: 255 }), fc.nat())
    .map(([message, at, byte, cut]) => {
      const copy = new Uint8Array(message).slice(0, 1 + (cut % message.length));
      copy[at % copy.length] = byte;
      return copy;
    });
  const parses = (decode: (message: Uint8Array) => unknown, message: Uint8Array): void => {
    try {
      decode(message);
    } catch (error) {
      expect(error).toBeInstanceOf(MalformedFrame);
    }
  };
  await fc.assert(
    fc.property(fc.oneof(damaged, bytes), (message) => {
      parses(decodeClientRequest, message);
      parses(decodeClientAnswer, message);
    }),
    { numRuns: 1000 },
  );
});

it.each([
  [new NotLeader(null), {}],
  [new Overloaded('disk-backlog', 'too much'), { reason: 'disk-backlog' }],
  [new TooStale(5, 20), { provenMs: 20 }],
])('an error that a replica sends is recreated on the client (error: %s)', (error, fields) => {
  const arrived = errorOf(failureOf(error));
  expect(arrived).toBeInstanceOf(KontikiError);
  expect(arrived).toMatchObject({ name: error.name, code: error.code, message: error.message, ...fields });
});

it.each([Number.NaN, -1, Number.POSITIVE_INFINITY])(
  'a TooStale bound of %d is sent as unknown',
  (provenMs) => {
    const answer = {
      kind: 'failed',
      id: 1,
      appliedIndex: 0,
      failure: failureOf(new TooStale(1, provenMs)),
    } as const;
    expect(decodeClientAnswer(encodeClientAnswer(answer))).toMatchObject({ failure: { provenMs: null } });
  },
);
