import { expect } from 'vitest';
import type { Checker } from '../../../lab/worlds/checkers/checker.ts';
import { Stream } from './stream.ts';

/** Feeds a stream of observations to a checker, and returns the message of its first violation, or null. */
export function violationMessage(checker: Checker, feed: (stream: Stream) => Stream): string | null {
  const { violation } = feed(new Stream(checker));
  if (violation) expect(violation.checker).toBe(checker.name);
  return violation?.message ?? null;
}
