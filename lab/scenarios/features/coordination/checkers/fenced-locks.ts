import { GRANT_TIMER } from '../../../../../src/coordination/machine/lock-table.ts';
import type { Checker, Finding } from '../../../../worlds/checkers/checker.ts';
import { LOCKS, type LockUse, type Timed, type Transition } from '../records.ts';
import type { CoordinationHistory } from './coordination-history.ts';
import { LeaseLedger } from './lease-ledger.ts';

/**
 * Checks locks at two fenced resources, and in the log. The first resource is outside the cluster, and accepts a use
 * unless it has accepted a higher token for that lock. The second is the store, which fences writes with `ifLock`.
 * In the log, holders never conflict, tokens only grow, and every request belongs to a lease that exists. A
 * removal or a grant may be late only while the timer to which an entry has left it is pending.
 *
 * Does not check: that locks are granted in the order of their requests (calls-equal-model does).
 */
export class FencedLocks implements Checker {
  readonly name = 'fenced-locks';
  readonly property =
    'A fenced resource never accepts two holders of a lock at once, however long they are paused (docs/reference/coordination.md).';
  readonly watches = [] as const;
  readonly #history: CoordinationHistory;
  readonly #ledger = new LeaseLedger();
  /** The lock of every token that the log has granted. */
  readonly #granted = new Map<number, string>();
  /** For each lock, the last use that the outside resource accepted. */
  readonly #accepted = new Map<string, LockUse>();
  readonly #postponed = new Set<string>();
  #queues: Transition['queues'] = {};
  #highestToken = 0;

  constructor(history: CoordinationHistory) {
    this.#history = history;
  }

  get hasExamined(): boolean {
    return this.#granted.size > 0;
  }

  finish(): Finding {
    return this.#history.findViolation(this.name, (record) => {
      if (record.kind === 'lock-used') return this.#checkUse(record);
      return record.kind === 'transition' ? (this.#checkWrite(record) ?? this.#checkQueues(record)) : null;
    });
  }

  #checkUse(use: LockUse): string | null {
    const { by, name, token } = use;
    if (this.#granted.get(token) !== name)
      return `${by} holds ${name} with token ${token}, which the log has not granted`;
    const last = this.#accepted.get(name);
    if (last !== undefined && token < last.token) return null;
    this.#accepted.set(name, use);
    return last === undefined || last.token < token || last.by === by
      ? null
      : `the resource of ${name} accepted both ${last.by} and ${by} with token ${token}`;
  }

  #checkWrite({ cause, index }: Transition): string | null {
    if (!('command' in cause) || cause.command[0] !== 'transaction' || cause.result === null) return null;
    const [condition] = cause.command[1];
    if (condition?.[0] !== 'lock' || !LOCKS.some((one) => one === condition[1])) return null;
    const [, name, token] = condition;
    const isHeld = this.#queues[name]?.some((request) => request[2] === token) === true;
    const [, succeeded] = cause.result as readonly [number, boolean];
    return succeeded === isHeld
      ? null
      : `entry ${index} ${succeeded ? 'accepted' : 'refused'} a write with token ${token}, which ${isHeld ? 'holds' : 'does not hold'} ${name}`;
  }

  #checkQueues(transition: Timed<Transition>): string | null {
    const { queues, index, cause } = transition;
    if ('fired' in cause) this.#postponed.delete(cause.fired);
    for (const timer of transition.postponed) this.#postponed.add(timer);
    const [before, highestBefore] = [this.#queues, this.#highestToken];
    this.#queues = queues;
    this.#ledger.apply(transition);
    for (const [name, queue] of Object.entries(queues)) {
      const holders = queue.filter(([, , token]) => token !== 0);
      if (holders.length > 1 && holders.some(([, isShared]) => !isShared))
        return `after entry ${index}, ${name} has an exclusive holder and another one`;
      if (holders.length === 0 && queue.length > 0 && !this.#postponed.has(GRANT_TIMER + name))
        return `after entry ${index}, ${name} has waiting requests but no holder`;
      for (const [lease, , token] of queue) {
        if (!this.#ledger.leases.has(lease) && !this.#postponed.has(String(lease)))
          return `after entry ${index}, lease ${lease} ${token === 0 ? 'waits for' : 'holds'} ${name}, although it has ended`;
        if (token === 0 || before[name]?.some((held) => held[0] === lease && held[2] === token)) continue;
        if (!this.#ledger.leases.has(lease))
          return `entry ${index} granted ${name} to lease ${lease}, which has ended`;
        if (token <= highestBefore || this.#granted.has(token))
          return `entry ${index} granted ${name} with token ${token}, but tokens had reached ${this.#highestToken}`;
        this.#granted.set(token, name);
        this.#highestToken = Math.max(this.#highestToken, token);
      }
    }
    return null;
  }
}
