import type { NodeId } from '../../../../src/raft/identity.ts';
import { formatCounted, formatMoment } from '../../../../src/tooling/quantities.ts';
import { type Invocation, placeOf } from '../calls.ts';

interface Omission {
  readonly instance: NodeId;
  readonly atMs: number;
  lastAtMs: number;
  count: number;
  /** The text is made on demand, because formatting a stack is slow. */
  readonly text: () => string;
}

/**
 * Records the occurrences that jobs have skipped, and the requests with `ifAvailable` that did not get their lock. Neither is a
 * call that fails, but each can explain why work is missing.
 */
export class WorkNotDone {
  readonly #omissions: Omission[] = [];
  /** A request may be repeated in a loop, so its refusals share one record until it gets the lock. */
  readonly #refusing = new Map<string, Omission>();

  onSkip(instance: NodeId, message: string, atMs: number): void {
    this.#omissions.push({
      instance,
      atMs,
      lastAtMs: atMs,
      count: 1,
      text: () => `on ${instance}, ${message}`,
    });
  }

  onLockAnswer(instance: NodeId, request: Invocation, isGranted: boolean, atMs: number): void {
    const key = `${instance} ${request.lock}`;
    const known = this.#refusing.get(key);
    if (isGranted) this.#refusing.delete(key);
    else if (known !== undefined) {
      known.count += 1;
      known.lastAtMs = atMs;
    } else {
      const text = (): string => `${instance} ${placeOf(request)} was refused, because the lock was taken`;
      const omission = { instance, atMs, lastAtMs: atMs, count: 1, text };
      this.#omissions.push(omission);
      this.#refusing.set(key, omission);
    }
  }

  /** Returns the records in the order of their beginnings. */
  describe(): Omit<Omission, 'count'>[] {
    return this.#omissions.map(({ instance, atMs, lastAtMs, count, text }) => {
      const more = `, and ${formatCounted(count - 1, 'more time')} until ${formatMoment(lastAtMs)}`;
      return { instance, atMs, lastAtMs, text: () => text() + (count > 1 ? more : '') };
    });
  }
}
