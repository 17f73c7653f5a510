import { KontikiError } from '../../../../src/common/errors.ts';
import { type CoordinationCluster, Coordinator } from '../../../../src/coordination/index.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { ExternalClient } from '../../../worlds/workload/external-clients.ts';
import { PausableThread } from './pausable-thread.ts';

/** Tiny limits of a scenario can refuse a call many times. */
const ATTEMPTS_MAX = 50;
/** The pauses vary, because after a long one the leader's own timestamp entry can take all the room. */
const RETRIES_MS = [0, 20, 100, 300];

/** A `Coordinator` with which a drill uses a cluster that has no faults. */
export class DrillCoordinator {
  readonly coordinator: Coordinator<string>;
  readonly #thread: PausableThread;

  constructor(client: ExternalClient, clock: Clock) {
    this.#thread = new PausableThread(clock, 1);
    const cluster = this.#thread.connect(client as unknown as CoordinationCluster, clock.now);
    this.coordinator = new Coordinator<string>(cluster, { platform: { clock: this.#thread.clock } });
  }

  /** Repeats a call until it succeeds. */
  readonly persist = async <Result>(call: () => Promise<Result>): Promise<Result> => {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await call();
      } catch (error) {
        if (!(error instanceof KontikiError) || attempt === ATTEMPTS_MAX) throw error;
        await this.#thread.sleep(RETRIES_MS[attempt % RETRIES_MS.length] as number);
      }
    }
  };

  readonly close = async (): Promise<void> => {
    await this.coordinator.close();
    this.#thread.kill();
  };
}
