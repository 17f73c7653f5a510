// The ways in which one request can go wrong. All but the last two are those of a request to a system outside the cluster.
import type { RequestCourse } from '../../model/scenario/feature-specs.ts';
import { pick, type SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import { formatLength } from './print.ts';

interface Request {
  readonly forMs: number;
  readonly random: SimulatedRandom;
  readonly isFetch: boolean;
}

interface Disturbed {
  readonly course: RequestCourse;
  describe(id: string, place: string): string;
}

const TIMEOUT = { answer: 'ETIMEDOUT', answerAfterMs: 5000 } as const;
/** The default of undici. Its 300 s for the headers and the body would make a run too long, so those last as other faults do. */
const CONNECT_TIMEOUT_MS = 10_000;

/** A late answer stays within the default timeout of a call. */
const LATE = { fromMs: 1000, toMs: 5000 };

/** This is below the usual timeouts. No request fails, so no retry hides a race that the delay has widened. */
const SLOW_PROVIDER_MS = 2500;

const lostConnection = (answer: string) => (): Disturbed => ({
  course: { arrivesAfterMs: 0, answer },
  describe: (id, place) => `${id} lost its connection after ${place} had taken effect`,
});

const variants = {
  slow: ({ forMs }) => ({
    course: { arrivesAfterMs: forMs },
    describe: (id, place) => `${place} from ${id} took ${formatLength(forMs)} to arrive`,
  }),
  'slow-provider': ({ forMs }) => ({
    course: { arrivesAfterMs: 0, answerAfterMs: SLOW_PROVIDER_MS, isLasting: true },
    describe: (id, place) =>
      `the provider took up to ${formatLength(SLOW_PROVIDER_MS)} for each request, for ${formatLength(forMs)} after ${id} called ${place}`,
  }),
  hung: () => ({
    course: { arrivesAfterMs: 0, isNeverAnswered: true },
    describe: (id, place) => `the provider never answered ${place} from ${id}, which had taken effect`,
  }),
  'after-timeout': ({ forMs }) => ({
    course: { ...TIMEOUT, arrivesAfterMs: Math.max(forMs, 2 * TIMEOUT.answerAfterMs) },
    describe: (id, place) => `${place} from ${id} timed out, and arrived later`,
  }),
  'error-status'({ random }) {
    const answer = pick(random, [429, 503]);
    return {
      course: { arrivesAfterMs: null, answer },
      describe: (id, place) => `${id} got status ${answer} for ${place}, which had no effect`,
    };
  },
  'after-effect': () => ({
    course: { arrivesAfterMs: 0, answer: 504 },
    describe: (id, place) => `${id} got status 504 for ${place}, which had taken effect`,
  }),
  'no-connection': () => ({
    course: { arrivesAfterMs: null, answer: 'UND_ERR_CONNECT_TIMEOUT', answerAfterMs: CONNECT_TIMEOUT_MS },
    describe: (id, place) => `${id} could not connect in time for ${place}, which had no effect`,
  }),
  'in-body'({ random, forMs }) {
    const answer = pick(random, ['UND_ERR_SOCKET', 'ECONNRESET', 'UND_ERR_BODY_TIMEOUT']);
    const answerAfterMs = answer === 'UND_ERR_BODY_TIMEOUT' ? forMs : 0;
    return {
      course: { arrivesAfterMs: 0, answer, answerAfterMs, isInBody: true },
      describe: (id, place) => `${id} lost the body of the response to ${place}, which had taken effect`,
    };
  },
  reset: lostConnection('ECONNRESET'),
  closed: lostConnection('UND_ERR_SOCKET'),
  'no-answer': ({ forMs, isFetch }) => ({
    // The longer wait lets the caller's own signal end a `fetch` first.
    course: {
      ...(isFetch ? { answer: 'UND_ERR_HEADERS_TIMEOUT', answerAfterMs: forMs } : TIMEOUT),
      arrivesAfterMs: 0,
    },
    describe: (id, place) => `${id} lost the answer to ${place}`,
  }),
  'unknown-outcome': () => ({
    course: { arrivesAfterMs: 0, answer: 'OutcomeUnknown' },
    describe: (id, place) => `${id} lost the answer to ${place}`,
  }),
  late({ random }) {
    const answerAfterMs = random.integer(LATE.fromMs, LATE.toMs);
    return {
      course: { arrivesAfterMs: 0, answerAfterMs },
      describe: (id, place) => `the answer to ${place} reached ${id} ${formatLength(answerAfterMs)} late`,
    };
  },
} satisfies Record<string, (request: Request) => Disturbed>;

export type RequestVariant = keyof typeof variants;

export function courseOf(variant: RequestVariant, request: Request): Disturbed {
  return variants[variant](request);
}
