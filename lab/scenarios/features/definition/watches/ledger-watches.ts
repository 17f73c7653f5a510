import type { CallTarget } from '../../../../../src/definition/caller/call-target.ts';
import type { Clock } from '../../../../../src/platform/clock.ts';
import { codeOf } from '../../../../../src/platform/thrown-value.ts';
import { sleep } from '../../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import { hasExternalClients } from '../../../../worlds/workload/external-clients.ts';
import type { CheckedGroup } from '../../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedProcess } from '../../../../worlds/world/simulated/engine/process.ts';
import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../../worlds/world/simulated/extension.ts';
import { pick } from '../../../generators/families.ts';
import { defineLedger, ledgerOptions } from '../ledger.ts';
import { type CheckedViewer, VIEW_NAMES, type WatchChecker } from './watch-checker.ts';

/** The number of the external client, which is above those of the ledger's other callers. */
const CLIENT = 4_000_010;
const ON_CLIENT = 'a client';
const INTERVAL_MS_MAX = 150;
const BURST_MAX = 40;
const POLL_MS = 50;
/** A viewer leaves after this many values. Those that stay are few, because they add up. */
const VALUES = [1, 1, 2, 3, 10, 10, Number.POSITIVE_INFINITY];
/** The reasons with which a replica that cannot serve reads ends a watch. */
const REPLICA_REASONS = ['isolated', 'disk-nearly-full'];

/** The two send their calls in different formats, so their watches share no request, but they share the runs of a query. */
const ledgers = (['commands', 'writes'] as const).map((replicate) =>
  defineLedger({ ...ledgerOptions({ min: 1, max: 1 }, 1), replicate }),
);

/** Opens watches on random members and on a client. Some viewers are slow, some leave, and the others must get the latest result. */
export class LedgerWatches {
  readonly #checker: WatchChecker;
  readonly #run: SimulatedRun;
  readonly #group: CheckedGroup;
  readonly #random: SimulatedRandom;
  readonly #viewers = new Set<CheckedViewer>();
  readonly #ended = new AbortController();
  /** The clock of each member's latest process. */
  readonly #clocks = new Map<NodeId, Clock>();
  #opened = 0;
  #isDone = false;

  constructor(checker: WatchChecker, run: SimulatedRun, group: CheckedGroup) {
    this.#checker = checker;
    this.#run = run;
    this.#group = group;
    this.#random = run.simulation.random.stream("the ledger's watches");
  }

  /** Returns null once every viewer has had the latest result, and all watches are released. */
  get whyUnfinished(): string | null {
    const { cluster } = this.#run;
    const behind = this.#viewerBehind;
    if (behind !== undefined)
      return `the view ${behind.view} on ${behind.place} did not get its latest result`;
    if (!this.#isDone) return 'a watch did not end';
    const holder = cluster.members.find(
      (id) => (cluster.machine(id).node?.metrics().raft_watch_bytes ?? 0) !== 0,
    );
    return holder === undefined ? null : `${holder} keeps memory for watches that have ended`;
  }

  onProcess(member: NodeId, process: SimulatedProcess): void {
    this.#clocks.set(member, this.#run.cluster.machine(member).clock.forProcess(process));
  }

  /** @param hasCalls - Returns whether commands may still change the views. */
  async watchUntil(healed: AbortSignal, hasCalls: () => boolean): Promise<void> {
    const { scenario, cluster } = this.#run;
    const { clock } = this.#group;
    const random = this.#random;
    const bursts = this.#run.bursts("the ledger's watches");
    const client = hasExternalClients(scenario.workload) ? this.#group.connect(CLIENT) : null;
    const loops: Promise<void>[] = [];
    while (!healed.aborted) {
      const member = client !== null && random.chance(500) ? null : pick(random, cluster.machineIds);
      for (let left = Math.min(BURST_MAX, bursts.take() ?? 1); left > 0; left -= 1)
        loops.push(this.#watchOn(member, client as never));
      await sleep(clock, random.integer(1, INTERVAL_MS_MAX), healed);
    }
    while (hasCalls() || this.#viewerBehind !== undefined) await sleep(clock, POLL_MS);
    this.#ended.abort();
    await Promise.all(loops);
    await client?.close();
    this.#isDone = true;
  }

  /** A server that is no member, or is not ready, need not catch up. */
  get #viewerBehind(): CheckedViewer | undefined {
    const { cluster } = this.#run;
    const mustCatchUp = (place: string): boolean =>
      place === ON_CLIENT ||
      (cluster.members.includes(place) && cluster.machine(place).node?.status().notReady === null);
    return [...this.#viewers].find((viewer) => !this.#checker.isCurrent(viewer) && mustCatchUp(viewer.place));
  }

  async #watchOn(member: NodeId | null, client: CallTarget): Promise<void> {
    const viewer = this.#checker.newViewer(pick(this.#random, VIEW_NAMES), member ?? ON_CLIENT);
    const view = (target: object): Promise<void> => this.#view(viewer, target as CallTarget);
    this.#viewers.add(viewer);
    // The call of a member rejects if its process dies.
    await (member === null
      ? view(client)
      : this.#run.cluster
          .machine(member)
          .call(view)
          ?.catch(() => {}));
    this.#viewers.delete(viewer);
  }

  async #view(viewer: CheckedViewer, target: CallTarget): Promise<void> {
    const { signal } = this.#ended;
    const pauseMs = this.#random.chance(250) ? this.#random.integer(1, 400) : 0;
    const timeoutMs = this.#random.chance(200) ? this.#run.scenario.workload.timeoutMs : undefined;
    let left = pick(this.#random, VALUES);
    const ledger = ledgers[this.#opened++ % ledgers.length] as (typeof ledgers)[number];
    const clock = pauseMs === 0 ? this.#clocks.get(viewer.place) : undefined;
    const onEnded = clock && this.#checker.stale.follow(viewer.place, clock, timeoutMs);
    try {
      for await (const value of ledger.bind(target).view.watch(viewer.view, { signal, timeoutMs })) {
        this.#checker.onValue(viewer, value);
        left -= 1;
        if (left === 0) break;
        if (pauseMs > 0) await sleep(this.#group.clock, pauseMs, signal);
      }
    } catch (error) {
      if (!this.#isExplained(viewer, error, timeoutMs))
        this.#checker.report(`a watch on ${viewer.place} ended with ${error}`);
    }
    onEnded?.();
  }

  #isExplained(viewer: CheckedViewer, error: unknown, timeoutMs: number | undefined): boolean {
    const { reason } = Object(error);
    return (
      REPLICA_REASONS.includes(reason) ||
      (reason === 'aborted' && this.#ended.signal.aborted) ||
      (reason === 'timed-out' && timeoutMs !== undefined) ||
      (codeOf(error) === 'KONTIKI_CLOSED' && viewer.place !== ON_CLIENT)
    );
  }
}
