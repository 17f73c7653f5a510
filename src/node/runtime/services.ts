import type { Envelope } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import { type BootService, Change } from '../base/service.ts';

/** Runs the services of one boot. It calls them in the order of the list, and stops them in the reverse order. */
export class Services {
  readonly #state: RaftState;
  readonly #rows: readonly { readonly service: BootService; isDue: boolean }[];
  #changes = 0;
  #isStopped = false;
  /** The parts of the core's state that change without an event, as of the previous batch. */
  readonly #seen = { progress: 0, isTermApplied: false, isRestoring: false, wasMember: false };

  constructor(state: RaftState, services: readonly BootService[]) {
    this.#state = state;
    this.#rows = services.map((service) => ({ service, isDue: true }));
  }

  begin(): void {
    for (const { service } of this.#rows) service.begin?.();
  }

  /** @returns true if a service consumed the envelope, which must then not be passed to the core. */
  receive(envelope: Envelope): boolean {
    const { kind } = envelope.message;
    for (const { service } of this.#rows) {
      if (service.receives?.includes(kind) !== false && service.receive?.(envelope) === true) return true;
    }
    return false;
  }

  /** Records a `Change`, for the next call of `afterDrain`. */
  notify(change: number): void {
    this.#changes |= change;
  }

  schedule(service: BootService): void {
    for (const row of this.#rows) if (row.service === service) row.isDue = true;
  }

  /** Calls the services that are due. Called after each batch of the core's effects. */
  afterDrain(): void {
    const changes = this.#takeChanges();
    for (const row of this.#rows) {
      // An event listener of an earlier service may have closed the node.
      if (this.#isStopped) return;
      if (!row.isDue && (changes & (row.service.watches ?? 0)) === 0) continue;
      row.isDue = false;
      if (row.service.afterDrain?.(this.#state) === true) row.isDue = true;
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const { service } of this.#rows.toReversed()) service.stop?.();
  }

  #takeChanges(): number {
    const { log, durable, commitIndex, settledIndex, appliedIndex, termStartIndex, restoring, wasMember } =
      this.#state;
    const seen = this.#seen;
    let changes = this.#changes;
    this.#changes = 0;
    // These indexes decrease only when the log is truncated, which counts as a change of the cluster.
    const progress = log.lastIndex + durable.index + commitIndex + settledIndex + appliedIndex;
    const isTermApplied = appliedIndex >= termStartIndex;
    const isRestoring = restoring !== null;
    if (progress !== seen.progress) changes |= Change.log;
    if (
      isTermApplied !== seen.isTermApplied ||
      isRestoring !== seen.isRestoring ||
      wasMember !== seen.wasMember
    )
      changes |= Change.cluster;
    seen.progress = progress;
    seen.isTermApplied = isTermApplied;
    seen.isRestoring = isRestoring;
    seen.wasMember = wasMember;
    return changes;
  }
}
