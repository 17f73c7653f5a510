import { codeOf } from '../../../../../src/platform/thrown-value.ts';
import { sleep } from '../../../../../src/platform/timer.ts';
import type { Bursts } from '../../../../worlds/workload/bursts.ts';
import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import { pick } from '../../../generators/families.ts';
import { defineLedger, ledgerOptions, paddingOf } from '../../definition/ledger.ts';
import { type CheckedViewer, VIEW_NAMES, WatchChecker } from '../../definition/watches/watch-checker.ts';
import type { Running, ServiceRun } from './contract.ts';

const INTERVAL_MS_MAX = 800;
const TIMEOUT_MS = 2000;
const CATCH_UP_WITHIN_MS = 30_000;
const PER_MILLE = { large: 300, slow: 250, timeout: 200 };
/** A viewer leaves after this many values. */
const VALUES = [1, 1, 2, 3, 10, 10, Number.POSITIVE_INFINITY];

const ledger = defineLedger(ledgerOptions({ min: 1, max: 1 }, 1));

/** Watches the ledger through `start()`, on members and client instances. Some results exceed 16 KiB. */
export class ServiceWatches {
  readonly checker: WatchChecker;
  readonly #context: ServiceRun;
  readonly #random: SimulatedRandom;
  readonly #bursts: Bursts;
  readonly #viewers = new Map<CheckedViewer, Running>();
  /** A member that fails or is removed closes its watches before its supervisor knows, so these errors are judged later. */
  readonly #closed = new Map<Running, unknown>();

  constructor(context: ServiceRun) {
    const { run } = context;
    this.checker = new WatchChecker(run.report);
    this.#context = context;
    this.#random = run.simulation.random.stream("the ledger's watches");
    this.#bursts = run.bursts("the ledger's watches");
  }

  async watchOn(running: Running, isStopped: () => boolean): Promise<void> {
    const { threads, signal } = running;
    while (!isStopped() && !signal.aborted) {
      for (let left = this.#bursts.take() ?? 1; left > 0; left -= 1) void this.#watch(running);
      await sleep(threads.app.clock, this.#random.integer(1, INTERVAL_MS_MAX), signal);
    }
  }

  /** Requires the viewers that have lived through the faults to get their latest results. */
  async catchUp(): Promise<void> {
    await this.#context.until(() => this.#viewerBehind === undefined, CATCH_UP_WITHIN_MS);
    for (const [running, error] of this.#closed)
      if (this.#serves(running))
        this.checker.report(
          `${running.threads.machine.id} still serves, but a watch on it ended with ${error}`,
        );
    const behind = this.#viewerBehind;
    if (behind !== undefined)
      this.checker.report(`the view ${behind.view} on ${behind.place} did not get its latest result`);
  }

  get #viewerBehind(): CheckedViewer | undefined {
    return [...this.#viewers].find(
      ([viewer, running]) => this.#serves(running) && !this.checker.isCurrent(viewer),
    )?.[0];
  }

  /** Returns false once the instance has died, has begun to shut down, or has been removed. */
  #serves(running: Running): boolean {
    return !running.signal.aborted && this.#context.instances().some((one) => one.running === running);
  }

  async #watch(running: Running): Promise<void> {
    const viewer = this.checker.newViewer(pick(this.#random, VIEW_NAMES), running.threads.machine.id);
    const timeoutMs = this.#random.chance(PER_MILLE.timeout) ? TIMEOUT_MS : undefined;
    this.#viewers.set(viewer, running);
    try {
      await this.#view(viewer, running, timeoutMs);
    } catch (error) {
      const { reason } = Object(error);
      const isExplained = !this.#serves(running) || (reason === 'timed-out' && timeoutMs !== undefined);
      if (codeOf(error) === 'KONTIKI_CLOSED') this.#closed.set(running, error);
      else if (!isExplained) this.checker.report(`a watch on ${viewer.place} ended with ${error}`);
    }
    this.#viewers.delete(viewer);
  }

  async #view(
    viewer: CheckedViewer,
    { service, threads, signal }: Running,
    timeoutMs: number | undefined,
  ): Promise<void> {
    const { view, largeView } = ledger.bind(service.machine());
    const isLarge = this.#random.chance(PER_MILLE.large);
    const pauseMs = this.#random.chance(PER_MILLE.slow) ? this.#random.integer(1, 400) : 0;
    let left = pick(this.#random, VALUES);
    const onEnded =
      pauseMs === 0 ? this.checker.stale.follow(viewer.place, threads.app.clock, timeoutMs) : null;
    try {
      for await (const result of (isLarge ? largeView : view).watch(viewer.view, { signal, timeoutMs })) {
        this.checker.onValue(viewer, isLarge ? this.#withoutPadding(viewer, result) : result);
        left -= 1;
        if (left === 0) return;
        if (pauseMs > 0) await sleep(threads.app.clock, pauseMs, signal);
      }
    } finally {
      onEnded?.();
    }
  }

  #withoutPadding({ view, place }: CheckedViewer, result: unknown): unknown {
    const { value, padding } = Object(result);
    if (padding !== paddingOf(value))
      this.checker.report(`a large value of the view ${view} on ${place} is damaged`);
    return value;
  }
}
