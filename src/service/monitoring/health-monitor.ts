import { log, type PlainLogger } from '../../common/plain-logger.ts';
import type { Metrics } from '../../metrics/catalogue.ts';
import type { CoordinatorMetrics } from '../../metrics/coordinator-metrics.ts';
import { backoffMs } from '../../platform/backoff.ts';
import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { Validity } from '../../transport/tcp/tls/tls-expiry.ts';
import {
  type Condition,
  certificateConditions,
  coordinatorConditions,
  replicaConditions,
} from './conditions.ts';

/** The results of one check of an instance's health. */
export interface Observed {
  /** Why the instance is not ready, or null. */
  readonly problem: string | null;
  /** The metrics of each group that should have a replica here. Null if there is no member, or it does not answer. */
  readonly replicas: readonly (readonly [group: string, metrics: Metrics | undefined])[] | null;
  readonly coordinator: CoordinatorMetrics;
  /** The certificates or the credential of a client instance. A member's transport watches its own. */
  readonly certificates?: readonly Validity[];
}

interface Episode {
  readonly since: number;
  warnAt: number;
  warnings: number;
}

const CHECK_INTERVAL_MS = 5000;
const REPEAT = { fromMs: 60_000, toMs: 3_600_000 };

/**
 * Checks an instance at intervals. A bad state that lasts is logged, and logged again at growing intervals. Its end is
 * logged as a warning too, because a log that shows only warnings would otherwise leave it open.
 */
export class HealthMonitor {
  readonly #id: string;
  readonly #clock: Clock;
  readonly #logger: PlainLogger;
  readonly #observe: () => Promise<Observed>;
  readonly #timer: Timer;
  readonly #episodes = new Map<string, Episode>();
  #ofReplicas: Condition[] = [];
  #isReady = false;
  #isStopped = false;

  /** @param observe - Must not reject. */
  constructor(id: string, clock: Clock, logger: PlainLogger, observe: () => Promise<Observed>) {
    this.#id = id;
    this.#clock = clock;
    this.#logger = logger;
    this.#observe = observe;
    this.#timer = new Timer(clock);
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  start(isReady: boolean): void {
    this.#isReady = isReady;
    this.#timer.start(CHECK_INTERVAL_MS, () => void this.#check());
  }

  stop(): void {
    this.#isStopped = true;
    this.#isReady = false;
    this.#timer.stop();
  }

  async #check(): Promise<void> {
    const { problem, replicas, coordinator, certificates = [] } = await this.#observe();
    if (this.#isStopped) return;
    this.start(problem === null);
    // The conditions of a member that does not answer are not known to have ended.
    if (replicas !== null)
      this.#ofReplicas = replicas.flatMap(([group, metrics]) => [...replicaConditions(group, metrics)]);
    const conditions = [
      ...this.#ofReplicas,
      ...coordinatorConditions(coordinator),
      ...certificateConditions(certificates, this.#clock.wall()),
    ];
    if (problem !== null)
      conditions.unshift({
        text: `${this.#id} is not ready: ${problem}`,
        ended: `${this.#id} is ready again`,
      });
    for (const condition of conditions) this.#onFound(condition);
    const found = new Set(conditions.map(({ ended }) => ended));
    for (const [ended, episode] of this.#episodes) {
      if (found.has(ended)) continue;
      this.#episodes.delete(ended);
      if (episode.warnings > 0) this.#warn(ended, 'after', episode);
    }
  }

  #onFound({ text, ended, graceMs = CHECK_INTERVAL_MS / 2 }: Condition): void {
    const now = this.#clock.now();
    const episode = this.#episodes.get(ended) ?? { since: now, warnAt: now + graceMs, warnings: 0 };
    this.#episodes.set(ended, episode);
    if (now < episode.warnAt) return;
    episode.warnAt = now + backoffMs(REPEAT, episode.warnings);
    episode.warnings += 1;
    this.#warn(text, 'for at least', episode);
  }

  #warn(text: string, preposition: string, { since }: Episode): void {
    const forMs = Math.round(this.#clock.now() - since);
    log(
      this.#logger,
      'warn',
      { replica: this.#id, forMs },
      `${text} (${preposition} ${Math.round(forMs / 1000)} s)`,
    );
  }
}
