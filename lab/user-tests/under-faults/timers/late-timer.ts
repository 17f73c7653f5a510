import { LEASE_CALL } from '../../../../src/definition/protocol/leases.ts';
import { parseTimerName } from '../../../../src/definition/replica/handlers/handler-meta.ts';
import { EXPIRY_TIMER } from '../../../../src/definition/replica/handlers/idempotency.ts';
import { formatCounted, formatWall } from '../../../../src/tooling/quantities.ts';
import { printBriefly } from '../../search/print.ts';

export interface LateTimer {
  readonly name: string;
  readonly lateMs: number;
}

const UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const;

/** Returns the timer that was later. */
export function laterOf(one: LateTimer | null, other: LateTimer): LateTimer {
  return one !== null && one.lateMs >= other.lateMs ? one : other;
}

/** Names a timer in a failure. */
export function describeTimer(name: string, isDefined: boolean): string {
  if (!isDefined) return `the timer ${printBriefly(name)}`;
  if (name === EXPIRY_TIMER) return 'the expiry of idempotency keys';
  const [timer, id] = parseTimerName(name);
  if (timer === LEASE_CALL) return `the expiry of the lease ${id}`;
  return `the timer ${timer}(${printBriefly(id)})`;
}

/** For example `the timer release('a1') was 3 days late`. */
export function describeLateTimer({ name, lateMs }: LateTimer, isDefined: boolean): string {
  const [unit, unitMs] = UNITS.find(([, ms]) => lateMs >= 2 * ms) ?? [];
  const amount = unit === undefined ? formatWall(lateMs) : formatCounted(Math.floor(lateMs / unitMs), unit);
  return `${describeTimer(name, isDefined)} was ${amount} late`;
}
