import type { RequestId } from '../../../src/raft/identity.ts';
import type { Index } from '../../../src/raft/log/entry.ts';
import type { Cluster, FakeReplica } from '../cluster.ts';

interface Sample {
  readonly now: number;
  readonly local: number;
  readonly anomalies: number;
}

/**
 * Checks reads against the highest index committed anywhere in the cluster at each moment, which no single
 * replica knows. It checks two properties:
 *
 * - A read is never granted at an index below what was committed when the read was requested. This is
 *   linearizability at the level of the core: a read at that index sees every acknowledged write.
 * - A reported staleness bound is true: the replica has applied everything that was committed that long ago.
 *
 * The oracle does not see the values read. The node is responsible for reading from a state that includes the
 * granted index.
 */
export class ReadOracle {
  granted = 0;
  grantedByLease = 0;
  stalenessChecks = 0;
  readonly #cluster: Cluster;
  /** Each increase of the highest commit index in the cluster, with the cluster time at which it happened. */
  readonly #commitHistory: { readonly now: number; readonly index: Index }[] = [{ now: -1, index: 0 }];
  readonly #pendingReads = new Map<string, { readonly floor: Index; readonly lease: boolean }>();
  /** Samples of each core's local time against the cluster time, oldest first, keyed by replica and boot. */
  readonly #times = new Map<string, Sample[]>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    cluster.onGranted = (target, { readId, index }) => this.#onGranted(keyOf(target, readId), index);
  }

  requestRead(id: string, options: { readonly lease: boolean }): void {
    const target = this.#cluster.replica(id);
    const { core } = target;
    if (core === null) return;
    // Predict the id of the read, because the core may grant the read before `read` returns the id.
    const { self, lastSequence } = core.state;
    const readId = { boot: self.boot, sequence: lastSequence + 1 };
    this.#pendingReads.set(keyOf(target, readId), {
      floor: this.#commitHistory.at(-1)?.index ?? 0,
      lease: options.lease,
    });
    this.#cluster.read(id, options);
  }

  /**
   * Records the core's commit index and checks its staleness bound. Call this after each drain of its
   * effects.
   */
  afterStep(target: FakeReplica): void {
    const { core, id } = target;
    if (core === null) return;
    const { state } = core;
    const { now } = this.#cluster;
    if (state.commitIndex > (this.#commitHistory.at(-1)?.index ?? 0)) {
      this.#commitHistory.push({ now, index: state.commitIndex });
    }
    const run = `${id} ${state.self.incarnation} ${state.self.boot}`;
    const times = this.#times.get(run) ?? [];
    this.#times.set(run, times);
    // A drain without an input still shows the time of the last input, so it adds no sample. A clock anomaly
    // does add one, because the local time can be unchanged although much time has passed.
    const last = times.at(-1);
    const { clockAnomalies: anomalies } = state;
    if (last?.local !== state.now || last.anomalies !== anomalies)
      times.push({ now, local: state.now, anomalies });
    const { proven } = state.freshness;
    if (proven === null) return;
    this.stalenessChecks += 1;
    // Convert `proven.at` to cluster time. If the local clock stopped, use the last matching sample, because
    // no earlier time can be proven. If it precedes all samples, it is from before this boot, so extrapolate.
    const [first = { now, local: state.now }] = times;
    const since =
      times.findLast(({ local }) => local <= proven.at)?.now ?? first.now - 2 * (first.local - proven.at);
    const known = this.#commitHistory.findLast((one) => one.now < since)?.index ?? 0;
    if (state.appliedIndex >= known) return;
    throw new Error(
      `${id} reports a staleness of ${state.now - proven.at} ms, but has applied only ${state.appliedIndex} and lacks ` +
        `${known}, which was committed before time ${since} (the time is now ${now})`,
    );
  }

  #onGranted(key: string, index: Index): void {
    const pending = this.#pendingReads.get(key);
    if (pending === undefined) return;
    this.#pendingReads.delete(key);
    this.granted += 1;
    if (pending.lease) this.grantedByLease += 1;
    if (index >= pending.floor) return;
    throw new Error(
      `read ${key}${pending.lease ? ' by lease' : ''} was granted at index ${index}, but ${pending.floor} was committed before it was requested`,
    );
  }
}

function keyOf({ id, disk }: FakeReplica, { boot, sequence }: RequestId): string {
  return `${id} (disk ${disk.generation}) ${boot}.${sequence}`;
}
