// The names that the option `faults` takes in `underFaults`, `simulate` and `serviceUnderFaults`. Each name draws the fault of
// a scenario's step, which a `Timeline` then injects, so a name has the same effect in all three.
import type { Fault, Selector } from '../../model/scenario/scenario.ts';
import { pick, type SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import { formatLength } from './print.ts';
import { courseOf, type RequestVariant } from './request-faults.ts';

/**
 * The parts of a test that a fault can hit. A `node` runs the user's state machine, and an `instance` a service with its `app`.
 * A `peer` is a worker in a test without nodes.
 */
export type Victim = 'node' | 'instance' | 'worker' | 'peer' | 'script';

const victimsOf = {
  crash: ['node', 'instance', 'worker', 'peer'],
  'power-cut': ['node', 'instance', 'peer'],
  close: ['node', 'worker', 'peer'],
  pause: ['node', 'instance', 'worker', 'peer'],
  'blocked-event-loop': ['instance'],
  partition: ['node', 'instance', 'worker', 'peer'],
  delay: ['peer'],
  reset: ['peer'],
  disk: ['node', 'instance'],
  'slow-disk': ['node', 'instance'],
  wipe: ['node'],
  clock: ['node', 'instance', 'worker', 'peer'],
  deploy: ['instance'],
  'lost-answer': ['instance', 'worker', 'script', 'peer'],
  'late-answer': ['worker', 'script'],
  'late-value': ['script'],
  outage: ['instance', 'worker', 'peer'],
  'slow-request': ['instance', 'worker', 'peer'],
  'hung-request': ['instance', 'worker', 'peer'],
  'error-response': ['instance', 'worker', 'peer'],
} as const satisfies Readonly<Record<string, readonly Victim[]>>;

/** The names of the faults that can hit one of these parts of a test. */
export type FaultName<Of extends Victim = Victim> = {
  [Name in keyof typeof victimsOf]: [Extract<(typeof victimsOf)[Name][number], Of>] extends [never]
    ? never
    : Name;
}[keyof typeof victimsOf];

/** The choices that the testing function has made for one fault. */
export interface Circumstances {
  readonly on: Selector;
  /** The other ends of the links that a partition or a delay hits. Default: all other machines. */
  readonly from?: Selector | undefined;
  readonly forMs: number;
  /** Chooses among the forms of the fault. */
  readonly random: SimulatedRandom;
  /** Draws the amount by which a date is wrong. It depends on the lengths of the leases in the test. */
  readonly drawShiftMs: () => number;
  /** The call at which the fault begins, if there is one. */
  readonly call?: AimedCall | undefined;
  readonly variant?: RequestVariant | undefined;
}

export interface AimedCall {
  /** The position among the calls of the run. */
  readonly number: number;
  /** The call as the user wrote it, with its line. */
  readonly place: string;
  readonly isFetch: boolean;
}

export interface DrawnFault {
  readonly fault: Fault;
  /** The length of the step, or null if the fault ends by itself. */
  readonly forMs: number | null;
  /** Returns the sentence for a failure. `when` is empty, or names the call, as in ` before kv.put('a', 1)`. */
  describe(id: string, when: string): string;
}

/** More writes than any run makes. */
const ALL_WRITES = 2 ** 30;
/** The short delays reorder the messages of different connections, and the long ones also exceed timeouts. */
const DELAYS_MS = [30, 200, 1000, 3000];

const draws: Readonly<
  Record<Exclude<FaultName, 'late-value'>, (circumstances: Circumstances) => DrawnFault>
> = {
  crash: ({ on, forMs }) => lasting({ kind: 'crash', on, power: false }, forMs, '% crashed and stayed down'),
  'power-cut': ({ on, forMs }) =>
    lasting({ kind: 'crash', on, power: true }, forMs, '% lost power and stayed down'),
  close: ({ on, forMs }) => lasting({ kind: 'close', on }, forMs, '% was shut down and stayed down'),
  pause: ({ on, forMs }) => lasting({ kind: 'pause', on }, forMs, '% was paused'),
  'blocked-event-loop': ({ on, forMs }) =>
    lasting({ kind: 'program', on, how: 'blocks' }, forMs, 'the event loop of % was blocked'),
  partition({ on, from = null, forMs, random }) {
    const direction = random.chance(250) ? 'incoming' : 'both';
    const others = from?.kind === 'ids' ? ` from ${from.ids.join(', ')}` : '';
    const effect = `${direction === 'both' ? '% was cut off' : '% could send but not receive'}${others}`;
    return lasting({ kind: 'partition', shape: 'cut-off', on, from, direction }, forMs, effect);
  },
  delay({ on, from, forMs, random }) {
    const latency = { fromMs: 0, toMs: pick(random, DELAYS_MS) };
    const fault = {
      kind: 'network',
      on,
      ...(from && { from }),
      latency,
      lossPerMille: null,
      duplicatePerMille: null,
    } as const;
    return lasting(fault, forMs, `a delay of up to ${formatLength(latency.toMs)} hit the messages of %`);
  },
  reset: ({ on }) => ({
    fault: { kind: 'program', on, how: 'is-reset' },
    forMs: 0,
    describe: (id, when) => `the connections of ${id} broke${when}`,
  }),
  disk: ({ on, forMs, random }) =>
    pick(random, [
      lasting({ kind: 'disk', on, how: 'hangs' }, forMs, 'the disk of % hung'),
      lasting({ kind: 'disk', on, how: 'fills', bytesLeft: 0 }, forMs, 'the disk of % was full'),
      lasting(
        { kind: 'disk', on, how: 'fails', operation: 'write', times: ALL_WRITES },
        forMs,
        'the disk of % refused writes',
      ),
    ]),
  'slow-disk': ({ on, forMs }) =>
    lasting(
      { kind: 'disk', on, how: 'slows', latency: { fromMs: 20, toMs: 60 } },
      forMs,
      'the disk of % was slow',
    ),
  wipe: ({ on, forMs }) => lasting({ kind: 'wipe', on }, forMs, '% lost its disk and stayed down'),
  clock({ on, forMs, drawShiftMs }) {
    const dateMs = drawShiftMs();
    const effect = `the clock of % was set ${formatLength(Math.abs(dateMs))} ${dateMs < 0 ? 'back' : 'ahead'}`;
    return lasting({ kind: 'clock', on, offsetMs: 0, dateMs, ratePerMille: 1000 }, forMs, effect);
  },
  deploy: ({ on }) => ({
    fault: { kind: 'program', on, how: 'restarts' },
    forMs: null,
    describe: (id, when) => `a rolling restart began with ${id}${when}`,
  }),
  'lost-answer': ({ on, forMs, call }) =>
    lasting(
      { kind: 'program', on, how: 'holds-answers', call: call?.number },
      forMs,
      "the cluster's answers to % were held back",
    ),
  'late-answer': (circumstances) => ofRequest('late', circumstances),
  outage: ({ on, forMs, call }) => ({
    fault: { kind: 'program', on, how: 'is-refused', call: call?.number },
    forMs,
    describe: (id) => `the provider was down for ${formatLength(forMs)} when ${id} called ${call?.place}`,
  }),
  'slow-request': (circumstances) => ofRequest('slow', circumstances),
  'hung-request': (circumstances) => ofRequest('hung', circumstances),
  'error-response': (circumstances) => ofRequest('error-status', circumstances),
};

export function faultsOf<Of extends Victim>(...victims: readonly Of[]): FaultName<Of>[] {
  return Object.entries<readonly Victim[]>(victimsOf)
    .filter(([, hits]) => victims.some((victim) => hits.includes(victim)))
    .map(([name]) => name as FaultName<Of>);
}

/** A request that is never answered fails every caller without a timeout, so a test must ask for it. */
export const isDefaultFault = (name: FaultName): boolean => name !== 'hung-request';

/** A variant takes the place of the name's usual form. */
export function drawFault(name: FaultName, circumstances: Circumstances): DrawnFault {
  if (circumstances.variant !== undefined) return ofRequest(circumstances.variant, circumstances);
  if (name === 'late-value')
    throw new RangeError('a late value is no step, because it is drawn for each value');
  return draws[name](circumstances);
}

/** @param effect - The start of the sentence, in which `%` stands for the id. */
function lasting(fault: Fault, forMs: number, effect: string): DrawnFault {
  return {
    fault,
    forMs,
    describe: (id, when) => `${effect.replace('%', id)} for ${formatLength(forMs)}${when}`,
  };
}

function ofRequest(variant: RequestVariant, { on, forMs, random, call }: Circumstances): DrawnFault {
  const { number, place, isFetch } = call as AimedCall;
  const { course, describe } = courseOf(variant, { forMs, random, isFetch });
  return {
    fault: { kind: 'program', on, how: 'is-disturbed', call: number, course },
    forMs:
      course.isLasting || course.isNeverAnswered
        ? forMs
        : Math.max(course.arrivesAfterMs ?? 0, course.answerAfterMs ?? 0),
    describe: (id) => describe(id, place),
  };
}
