import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { Term } from '../../../../../src/raft/log/entry.ts';
import type { Checker, Finding, WorldObservation } from '../../../../worlds/checkers/checker.ts';
import type { ClockBounds } from './clock-bounds.ts';
import type { CoordinationHistory } from './coordination-history.ts';
import { LeaseLedger, type LedgerLease } from './lease-ledger.ts';

/** The log's time advances in steps of 10 ms, and a timer fires one step after it is due. */
const LATENESS_MAX_MS = 25;
const STEP_MS = 11;

/**
 * Checks the expiry of leases against true time, allowing for the rates that the scenario gives the clocks.
 *
 * A lease must last for its time to live from when its last renewal was proposed. It must be gone before any
 * command that was proposed a time to live after that renewal was applied. Elections do not extend that limit,
 * except by the time before the new leader last started or received an entry, which it cannot have measured.
 *
 * Does not check: lateness if a clock jumps or is suspended, or earliness if a clock jumps.
 */
export class LeaseExpiry implements Checker {
  readonly name = 'lease-expiry';
  readonly property =
    'No lease expires early in true time, or lives on through elections (docs/reference/state-machines.md#timers-and-events).';
  readonly watches = ['opened', 'write', 'raft-event'] as const;
  hasExamined = false;
  readonly #history: CoordinationHistory;
  readonly #clocks: ClockBounds;
  /** When each replica last opened its storage or wrote to its log. */
  readonly #measuresFromMs = new Map<NodeId, number>();
  /** For each term, that time of its leader when it was elected. */
  readonly #termMeasuresFromMs = new Map<Term, number>();

  constructor(history: CoordinationHistory, clocks: ClockBounds) {
    this.#history = history;
    this.#clocks = clocks;
  }

  observe(world: WorldObservation): null {
    if (world.kind !== 'replica') return null;
    const { observation, replica, atMs } = world;
    if (observation.kind === 'raft-event') {
      const { event } = observation;
      // Even if only a no-op replaces them, the removed entries may have had time records, so the count starts again.
      // The same holds for the entries that a snapshot covers.
      if (event.kind === 'log-truncated' || event.kind === 'snapshot-installed')
        this.#measuresFromMs.set(replica, atMs);
      if (event.kind === 'role-changed' && event.role === 'leader')
        this.#termMeasuresFromMs.set(event.term, this.#measuresFromMs.get(replica) ?? atMs);
    } else if (observation.kind !== 'write' || observation.write.entries.some(({ kind }) => kind !== 'noop'))
      this.#measuresFromMs.set(replica, atMs);
    return null;
  }

  finish(): Finding {
    const ledger = new LeaseLedger();
    /** The time that new leaders could not measure since each lease's last renewal. */
    const unmeasured = new Map<LedgerLease, number>();
    let last = { term: 0, sentAtMs: 0 };
    return this.#history.findViolation(this.name, (record) => {
      if (record.kind !== 'transition') return null;
      const { cause, term, index, atMs } = record;
      this.hasExamined ||= ledger.leases.size > 0;
      if ('fired' in cause) {
        const lease = ledger.leases.get(Number(cause.fired));
        ledger.apply(record);
        return lease === undefined || atMs - lease.sentAtMs >= lease.ttlMs / this.#clocks.fastest
          ? null
          : `${describe(lease)} expired at entry ${index}, only ${Math.round(atMs - lease.sentAtMs)} ms after its last renewal was proposed`;
      }
      const gapMs = this.#unmeasuredMs(last, term);
      last = { term, sentAtMs: Math.max(last.sentAtMs, cause.sentAtMs) };
      for (const lease of ledger.leases.values()) {
        const excusedMs = (unmeasured.get(lease) ?? 0) + gapMs;
        unmeasured.set(lease, excusedMs);
        const ageMs = cause.sentAtMs - lease.appliedAtMs;
        if (ageMs - excusedMs > (lease.ttlMs + LATENESS_MAX_MS) / this.#clocks.slowest)
          return `${describe(lease)} still existed at entry ${index}, which was proposed ${Math.round(ageMs)} ms after its last renewal; new leaders explain only ${Math.round(excusedMs)} ms`;
      }
      ledger.apply(record);
      return null;
    });
  }

  /** Bounds the time after the previous command that the leaders of later terms, up to `term`, could not measure. */
  #unmeasuredMs(previous: { readonly term: Term; readonly sentAtMs: number }, term: Term): number {
    if (term === previous.term) return 0;
    let untilMs = Number.NEGATIVE_INFINITY;
    for (let one = previous.term + 1; one <= term; one += 1)
      untilMs = Math.max(untilMs, this.#termMeasuresFromMs.get(one) ?? untilMs);
    return Math.max(0, untilMs - previous.sentAtMs + STEP_MS / this.#clocks.slowest);
  }
}

function describe({ id, ttlMs }: LedgerLease): string {
  return `lease ${id}, with a time to live of ${ttlMs} ms,`;
}
