// The faults that suit each kind of call. A new fault that aims at calls gets its rows here.
import { type FaultName, faultsOf } from '../../search/vocabulary.ts';
import { type Call, CLAIMED, FIRST_CALL, LATER_CALL, REPORTS } from '../calls.ts';
import { groupByOutcome } from '../outcome-classes.ts';
import type { Edge, Variant } from './plan.ts';

type Injection = readonly [FaultName, Edge, (Variant | undefined)?];

/** One injection at one call site, or at one class of its outcomes. A full round has each target once. */
export interface Target {
  readonly site: string;
  readonly outcome?: string;
  /** The marks that set these calls apart from the others of the site. */
  readonly marks?: readonly string[];
  /** The calls of the survey at which the injection can aim. */
  readonly calls: readonly Call[];
  readonly injection: Injection;
  readonly weight: number;
}

const REQUEST_FAULTS: readonly FaultName[] = ['outage', 'slow-request', 'hung-request', 'error-response'];

/** Whether only a request to the outside can have this kind of fault. */
export const isRequestFault = (kind: FaultName): boolean => REQUEST_FAULTS.includes(kind);

/** These faults take a lease from a process, but leave it its memory. */
export const STALLS: readonly FaultName[] = ['pause', 'blocked-event-loop', 'partition'];

/** Whether a fault may come with a date that is set back, which lets a worker believe in a lease that has expired. */
export function takesWrongDate(kind: FaultName, wanted: readonly FaultName[], { victim }: Call): boolean {
  return victim !== 'instance' && STALLS.includes(kind) && wanted.includes('clock');
}

/** These faults have no targets of their own, which would make a round longer. They take a third of the turns of a similar one. */
const STAND_INS: Readonly<Partial<Record<FaultName, FaultName>>> = { crash: 'power-cut', disk: 'slow-disk' };

const REQUEST_INJECTIONS: readonly Injection[] = [
  ['blocked-event-loop', 'before'],
  // The application may have answered its user already.
  ['crash', 'before'],
  ['crash', 'after'],
  ['lost-answer', 'before'],
  ['partition', 'after'],
  ['clock', 'after'],
  ['outage', 'before'],
  ['slow-request', 'before', 'after-timeout'],
  ['slow-request', 'before', 'slow-provider'],
  ['hung-request', 'before'],
];

/**
 * The injections that expose the typical bugs: a stale holder, work that is half done, and a retry of what has succeeded.
 * Those around an effect tend to come first, because they find the most.
 */
const INJECTIONS: Readonly<Record<Call['role'], readonly Injection[]>> = {
  read: [
    ['blocked-event-loop', 'after'],
    ['partition', 'before'],
  ],
  write: [
    ['pause', 'before'],
    ['crash', 'before'],
    ['partition', 'after'],
    ['crash', 'after'],
    ['lost-answer', 'before'],
  ],
  outside: REQUEST_INJECTIONS,
  fetch: [
    ...REQUEST_INJECTIONS,
    ['lost-answer', 'before', 'reset'],
    ['error-response', 'before'],
    ['error-response', 'before', 'after-effect'],
    ['lost-answer', 'before', 'closed'],
    ['lost-answer', 'before', 'in-body'],
    ['outage', 'before', 'no-connection'],
  ],
  callback: [
    ['pause', 'during'],
    ['crash', 'after'],
  ],
  timer: [],
  step: [],
};
/** A full round adds these at each site where the list above lacks them. They find less, so they share runs. */
const OTHER_INJECTIONS: readonly Injection[] = [
  ['crash', 'during'],
  ['pause', 'after'],
  ['blocked-event-loop', 'after'],
  ['partition', 'before'],
  ['disk', 'before'],
  ['clock', 'before'],
  ['lost-answer', 'before'],
  ['deploy', 'during'],
  ['slow-request', 'before'],
];
/** A write with several classes of outcome decides something, and its caller may act on that decision too late. */
const AFTER_DECISION: Injection = ['pause', 'after'];

const WORKER_REQUEST_INJECTIONS: readonly Injection[] = [
  ['pause', 'before'],
  ['pause', 'after'],
  ['close', 'during'],
];

/** A worker is more likely than an instance to keep leases of its own, so it is also stopped between an answer and its use. */
const WORKER_INJECTIONS: typeof INJECTIONS = {
  read: [
    ['pause', 'after'],
    ['partition', 'before'],
  ],
  write: [
    ['pause', 'before'],
    ['pause', 'after'],
    ['crash', 'before'],
    ['crash', 'after'],
    ['partition', 'after'],
    ['lost-answer', 'after', 'unknown-outcome'],
  ],
  outside: [...INJECTIONS.outside, ...WORKER_REQUEST_INJECTIONS],
  fetch: [...INJECTIONS.fetch, ...WORKER_REQUEST_INJECTIONS],
  callback: INJECTIONS.callback,
  timer: [
    ['pause', 'before'],
    ['crash', 'before'],
    ['partition', 'before'],
  ],
  step: [
    ['crash', 'after'],
    ['crash', 'after', 'brief'],
    ['pause', 'after'],
  ],
};
/** A fault that begins after a write to a socket also hits that message, unless it is a delay. */
const MESSAGE_INJECTIONS: readonly Injection[] = [
  ['partition', 'after', 'from-servers'],
  ['partition', 'after'],
  ['reset', 'after'],
  ['delay', 'after'],
];
const OTHER_STEP_INJECTIONS: readonly Injection[] = [
  ['close', 'after'],
  ['clock', 'after', 'ahead'],
  ['clock', 'after', 'back'],
];
const OTHER_WORKER_INJECTIONS: readonly Injection[] = [
  ['crash', 'before'],
  ['close', 'before'],
  ['partition', 'before'],
  ['clock', 'before', 'ahead'],
  ['clock', 'before', 'back'],
  ['late-answer', 'after'],
  ['slow-request', 'before'],
];
/** These calls leave nothing behind in the client, such as a lease that it renews, so their result can be replaced by an error. */
const LOSES_ANSWER = /^(machine\.propose|kv\.(put|delete|transaction))\b/;

/** Returns the faults that may take a turn of `kind`, each as often as it is to be drawn. */
export function namesFor(kind: FaultName, wanted: readonly FaultName[], victim: Call['victim']): FaultName[] {
  const possible: readonly FaultName[] = faultsOf(victim);
  return [kind, kind, STAND_INS[kind] ?? kind].filter(
    (name) => wanted.includes(name) && possible.includes(name),
  );
}

/** Returns the kinds for which a round can have targets. */
export function kindsFor(wanted: readonly FaultName[]): FaultName[] {
  const kindOf = (name: FaultName): string =>
    Object.entries(STAND_INS).find(([, one]) => one === name)?.[0] ?? name;
  return [...new Set(wanted.map(kindOf) as FaultName[])];
}

export function suits(kind: FaultName, wanted: readonly FaultName[], { role, victim }: Call): boolean {
  if (namesFor(kind, wanted, victim).length === 0) return false;
  if (kind === 'late-answer') return role === 'read' || role === 'write';
  if (kind === 'lost-answer' && (role === 'timer' || role === 'step')) return false;
  return !isRequestFault(kind) || INJECTIONS[role].some(([one]) => one === kind);
}

/**
 * Returns the targets of one call site. The typical ones find the most.
 *
 * @param calls - The site's calls in the survey, whose window ends at `toMs`.
 */
export function targetsAt(
  calls: readonly Call[],
  wanted: readonly FaultName[],
  toMs: number,
): { readonly typical: Target[]; readonly others: Target[] } {
  const call = calls[0] as Call;
  const { site, role } = call;
  if (call.own !== undefined) return { typical: targetsAtOwn(calls, wanted), others: [] };
  const hasEnded = ({ outcome }: Call): boolean => outcome !== null && outcome.atMs <= toMs;
  const outcomes = groupByOutcome(calls.filter(hasEnded));
  const weight = role === 'read' || role === 'callback' || role === 'timer' ? 1 : 4;
  const targetsOf = ([kind, edge, variant]: Injection): Target[] => {
    if (!suits(kind, wanted, call)) return [];
    if (outcomes.size > 1 && followsOutcome(kind, edge, call))
      return [...outcomes].map(([outcome, some]) => ({
        site,
        weight,
        outcome,
        calls: some,
        injection: [kind, edge, variant],
      }));
    // No fault can follow a call that never ends, such as the callback of a lock that is held for good.
    const isEndless = edge === 'after' && !hasEnded(call);
    if (isEndless && hitsAnswer(kind, edge)) return [];
    return [{ site, weight, calls, injection: [kind, isEndless ? 'during' : edge, variant] }];
  };
  const isPossible = ({ injection: [kind, edge], calls: [first] }: Target): boolean =>
    !hitsAnswer(kind, edge) || wasAnswered(first as Call);
  const [typical, others] = injectionsAt(call, outcomes.size > 1);
  // A wrong date can also hide the harm of a stall, so the stall with it and the stall without it are two targets.
  const withWrongDates = typical
    .filter(([kind]) => takesWrongDate(kind, wanted, call))
    .map(([kind, edge]): Injection => [kind, edge, 'back']);
  return {
    typical: typical.flatMap(targetsOf).filter(isPossible).flatMap(splitLoop),
    others: [...others, ...withWrongDates].flatMap(targetsOf).filter(isPossible),
  };
}

/** Returns the targets of one call site whose fault is short, and is repeated in a run of its own. */
export function repeatedTargetsAt(calls: readonly Call[], wanted: readonly FaultName[]): Target[] {
  const call = calls[0] as Call;
  if (!isMessageOfPeer(call) || !suits('pause', wanted, call)) return [];
  return [{ site: call.site, weight: 1, calls, injection: ['pause', 'after', 'in-time'] }];
}

const isMessageOfPeer = ({ role, victim, shape }: Call): boolean =>
  role === 'step' && victim === 'peer' && shape.startsWith('message');

/**
 * Kontiki repeats its own calls, and its fuzzer tests that. The application can notice only the loss of a lease, and a task that
 * is lost or late between its claim and its report.
 */
function targetsAtOwn(calls: readonly Call[], wanted: readonly FaultName[]): Target[] {
  const { site, own } = calls[0] as Call;
  const claims = {
    outcome: CLAIMED[0] as string,
    calls: calls.filter(({ outcome }) => outcome?.classes === CLAIMED),
  };
  const targets: Omit<Target, 'site' | 'weight'>[] = [
    { injection: ['pause', 'before'], calls: own === 'renewal' ? calls : [] },
    { injection: ['crash', 'before'], marks: [REPORTS], calls: withMark(calls, REPORTS) },
    { injection: ['crash', 'after'], ...claims },
    { injection: ['pause', 'after'], ...claims },
  ];
  return targets
    .filter(({ injection: [kind], calls: [first] }) => first !== undefined && suits(kind, wanted, first))
    .map((target) => ({ ...target, site, weight: 4 }));
}

/** A loop that ends at its first call has done nothing yet, and one that ends later has done half of its work. */
function splitLoop(target: Target): Target[] {
  const { injection, calls } = target;
  const [kind, edge, variant] = injection;
  const { role } = calls[0] as Call;
  const isPlain = variant === undefined || variant === 'unknown-outcome';
  const fails = isPlain && (kind === 'lost-answer' || kind === 'error-response');
  if (role === 'callback' || !(fails || (kind === 'crash' && edge === 'after'))) return [target];
  const halves = [FIRST_CALL, LATER_CALL].map((mark) => ({
    ...target,
    marks: [mark],
    calls: withMark(calls, mark),
  }));
  return halves.every((half) => half.calls.length > 0) ? halves : [target];
}

const withMark = (calls: readonly Call[], mark: string): Call[] =>
  calls.filter(({ marks }) => marks?.includes(mark));

function injectionsAt(call: Call, hasOutcomes: boolean): [typical: Injection[], others: Injection[]] {
  const { role, victim, shape } = call;
  if (role === 'step') {
    const hasLinks = isMessageOfPeer(call);
    return [[...WORKER_INJECTIONS.step, ...(hasLinks ? MESSAGE_INJECTIONS : [])], [...OTHER_STEP_INJECTIONS]];
  }
  const [typical, others] =
    victim !== 'instance'
      ? [
          WORKER_INJECTIONS[role].map(
            (one): Injection =>
              one[2] === 'unknown-outcome' && !LOSES_ANSWER.test(shape) ? ['lost-answer', 'before'] : one,
          ),
          OTHER_WORKER_INJECTIONS,
        ]
      : [
          [...INJECTIONS[role], ...(hasOutcomes && role === 'write' ? [AFTER_DECISION] : [])],
          OTHER_INJECTIONS,
        ];
  return [typical, others.filter(([kind]) => !typical.some(([one, , variant]) => one === kind && !variant))];
}

/** Whether a fault loses or delays an answer that has reached the client. */
export function hitsAnswer(kind: FaultName, edge: Edge): boolean {
  return edge === 'after' && (kind === 'lost-answer' || kind === 'late-answer');
}

/** A refusal is an answer too, but no other error is. */
export function wasAnswered({ outcome }: Call): boolean {
  return outcome?.kind === 'ok' || outcome?.text.startsWith('threw CommandRefused') === true;
}

/** Whether a fault strikes once the outcome is decided. The lost answer of a read hides no effect. */
function followsOutcome(kind: FaultName, edge: Edge, { role }: Call): boolean {
  return edge === 'after' || (kind === 'lost-answer' && role !== 'read' && role !== 'callback');
}
