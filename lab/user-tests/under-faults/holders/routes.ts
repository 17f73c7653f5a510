// A test of a definition runs no workers. It sends their calls itself, in the place of drawn commands, so that they are shrunk and
// replayed like any other. A *route* says what becomes of one drawn command, and the state decides the rest when it is made.
import type { Plan } from '../../../../src/definition/declaration/plan.ts';
import { pick, type SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';

/** These routes end an attempt. `dies` stands for all the failures that use up the attempts of a task. */
export type Ending = 'succeeds' | 'fails' | 'dies' | 'is handed back' | 'loses its worker';

export type Route = { readonly choice: number } & (
  | { readonly kind: 'through a task' | 'claims' | Ending; readonly queue: string }
  | { readonly kind: 'through a lease' | 'takes a lease' | 'ends a lease' }
);

const times = <const Kind>(count: number, kind: Kind): Kind[] => Array.from({ length: count }, () => kind);

const OF_TASKS = [
  ...times(10, 'through a task'),
  ...times(2, 'claims'),
  ...times(2, 'succeeds'),
  ...times(2, 'fails'),
  ...times(2, 'dies'),
  'is handed back',
  'loses its worker',
] as const;
const OF_LEASES = [...times(7, 'through a lease'), 'takes a lease', ...times(2, 'ends a lease')] as const;
const DIRECT_PER_MILLE = 350;

export const hasHolders = ({ queues, leaseEnded }: Plan): boolean =>
  queues.size > 0 || leaseEnded !== undefined;

/**
 * Returns null for a command that is called directly.
 *
 * @param completed - The queues whose tasks a command completes. Their workers return only after that, and an invariant may rely on it.
 */
export function drawRoute(plan: Plan, completed: ReadonlySet<string>, random: SimulatedRandom): Route | null {
  if (random.chance(DIRECT_PER_MILLE)) return null;
  const choice = random.integer(0, 2 ** 20);
  const leasesPerMille = plan.leaseEnded === undefined ? 150 : 400;
  if (plan.queues.size === 0 || random.chance(leasesPerMille))
    return { kind: pick(random, OF_LEASES), choice };
  const [kind, queue] = [pick(random, OF_TASKS), pick(random, [...plan.queues.keys()])];
  return {
    kind: kind === 'succeeds' && completed.has(queue) ? 'through a task' : kind,
    queue,
    choice,
  };
}
