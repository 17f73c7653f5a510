import { mibOf } from '../../../../node/memory/memory-guard.ts';
import type { DefinedHooks } from '../internals.ts';

/**
 * Names the largest part of a definition's state, and says how to shrink it.
 *
 * @param delayBytes - The memory of the timers with a delay, which the node holds.
 */
export function definitionRemedy(defined: DefinedHooks, delayBytes: number): string {
  const tables = defined.database.filled().filter(({ isInternal }) => !isInternal);
  const parts: (readonly [bytes: number, name: string, action: string])[] = [
    ...tables.map(({ name, memoryBytes }) => [memoryBytes, `the table ${name}`, 'Delete rows'] as const),
    [
      defined.idempotent.memoryBytes,
      'its idempotency records',
      'Wait until they expire, and lower `idempotencyMs` for later calls',
    ],
    [(defined.evaluation?.dates.memoryBytes ?? 0) + delayBytes, 'its pending timers', 'Cancel timers'],
  ];
  const [bytes, name, action] = parts.reduce((one, other) => (other[0] > one[0] ? other : one));
  const effect = defined.evaluation?.isActive()
    ? 'Commands that enlarge the tables fail meanwhile'
    : "Only `replicate: 'writes'` keeps the tables from filling its heap";
  return `The largest part of the state is ${name}, with about ${mibOf(bytes)}. ${effect}. ${action}`;
}
