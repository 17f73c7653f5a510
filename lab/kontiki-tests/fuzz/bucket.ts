import type { Violation } from '../../worlds/checkers/checker.ts';

/**
 * Returns the key by which violations are deduplicated: the checker's name and the message, with names and
 * numbers masked.
 */
export function bucketOf({ checker, message }: Violation): string {
  const normalized = message
    // Use only the first line of the violation's message. The other lines hold details.
    .replace(/\n[\s\S]*/, '')
    .replace(/\b[0-9a-f]{16}\b/g, '…')
    .replace(/\bn\d+\b/g, 'a replica')
    .replace(/(a replica(, | and )?)+/g, 'a replica ')
    .replace(/"[^"]*"|'[^']*'/g, '…')
    .replace(/-?\d[\d.,:]*/g, '#')
    .replace(/\s+/g, ' ')
    .trim();
  return `${checker}: ${normalized}`;
}
