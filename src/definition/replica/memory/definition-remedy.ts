import { mibOf } from '../../../node/memory/memory-guard.ts';
import type { DefinedHooks, MemoryPart } from '../../internals.ts';

/**
 * Names the largest part of a definition's state, and says how to shrink it.
 *
 * @param delayBytes - The memory of the timers with a delay, which the node holds.
 */
export function definitionRemedy(defined: DefinedHooks, delayBytes: number): string {
  const parts = defined
    .memoryParts()
    .map((part) => (part.kind === 'timers' ? { ...part, bytes: part.bytes + delayBytes } : part));
  const largest = parts.reduce((one, other) => (other.bytes > one.bytes ? other : one));
  const [name, action] = textsFor(largest);
  const effect = defined.evaluation?.isActive()
    ? 'Commands that enlarge the tables fail meanwhile'
    : "Only `replicate: 'writes'` keeps the tables from filling its heap";
  return `The largest part of the state is ${name}, with about ${mibOf(largest.bytes)}. ${effect}. ${action}`;
}

function textsFor(part: MemoryPart): readonly [name: string, action: string] {
  switch (part.kind) {
    case 'table':
      return [`the table ${part.name}`, 'Delete rows'];
    case 'records':
      return ['its idempotency records', 'Wait until they expire, and lower `idempotencyMs` for later calls'];
    case 'timers':
      return ['its pending timers', 'Cancel timers'];
  }
}
