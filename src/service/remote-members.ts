import type { Client } from '../client/client.ts';
import { type ClientSettings, clientSettings } from '../client/options.ts';
import type { Anything } from '../common/requests/read-options.ts';
import { messageOf } from '../platform/thrown-value.ts';
import { Timer } from '../platform/timer.ts';
import type { Opened } from './messages.ts';
import { groupsOf, tlsOf } from './module.ts';
import type { MemberModule, ServiceGroup, ServiceOptions } from './options.ts';
import type { ServicePlatform } from './platform.ts';
import type { MemberSettings } from './settings.ts';

export type AnyClient = Client<Anything, Anything, Anything, Anything>;
export type AnyClientSettings = ClientSettings<Anything, Anything, Anything, Anything>;

interface ClientInstance {
  readonly settings: MemberSettings;
  readonly module: MemberModule;
  readonly clients: ReadonlyMap<ServiceGroup, AnyClient>;
  readonly logger: NonNullable<ServiceOptions['logger']>;
}

const CHECK_INTERVAL_MS = 5000;
const WARNING_INTERVAL_MS = 60_000;

/** The cluster as an instance with the role `client` reaches it: over the network, without a replica of its own. */
export class RemoteMembers {
  readonly #platform: ServicePlatform;
  readonly #instance: ClientInstance;
  /** One function for all groups, so that their clients share a connection to each member. */
  readonly #tls: ReturnType<typeof tlsOf>;
  readonly #timer: Timer;
  #clusterId: string | null = null;
  /** Null unless the latest check has failed. */
  #warnedAt: number | null = null;
  #isClosed = false;

  constructor(platform: ServicePlatform, instance: ClientInstance) {
    this.#platform = platform;
    this.#instance = instance;
    this.#tls = tlsOf(instance.settings, instance.module);
    this.#timer = new Timer(platform.clock);
  }

  async open(): Promise<Opened> {
    const { settings, module } = this.#instance;
    return { address: '', groups: groupsOf(settings, module), hasCodecs: module.codecs !== undefined };
  }

  /**
   * The clients follow a restored cluster, as the members do by restarting. That is safe for locks, because the
   * coordinator pins each lease to the cluster that granted it, and no command is sent to both clusters.
   */
  clientSettings(options: object): AnyClientSettings {
    const { clock, random, dial } = this.#platform;
    return clientSettings({
      ...options,
      members: this.#instance.settings.members ?? [],
      tls: this.#tls,
      whenClusterChanges: 'follow',
      platform: { clock, random, dial },
    });
  }

  /** Returns why calls would fail now, for each group in which they would. */
  async problems(timeoutMs: number): Promise<string[]> {
    const { clients, settings } = this.#instance;
    const checks = [...clients].map(async ([group, client]) => {
      try {
        // A known leader may be one that a dead connection has reported. Only an answer proves a majority.
        if (group === 'default') await client.read(['revision'], { consistency: 'linearizable', timeoutMs });
        else if (settings.onGroupFailure !== 'isolate') await client.waitForLeader({ timeoutMs });
        return [];
      } catch (error) {
        return [`group ${group}: ${messageOf(error)}. ${adviceFor(error)}`];
      }
    });
    return (await Promise.all(checks)).flat();
  }

  /** Logs outages and changes of the cluster from now on, which no replica does for this instance. */
  watch(): void {
    this.#clusterId ??= this.#currentCluster;
    this.#timer.start(CHECK_INTERVAL_MS, async () => {
      const [problem] = await this.problems(CHECK_INTERVAL_MS);
      if (this.#isClosed) return;
      if (problem === undefined) this.#onReachable();
      else this.#onProblem(problem);
      this.watch();
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer.stop();
  }

  get #currentCluster(): string | null {
    return this.#instance.clients.get('default')?.clusterId ?? null;
  }

  #onProblem(problem: string): void {
    const { logger, settings } = this.#instance;
    const now = this.#platform.clock.now();
    if (this.#warnedAt !== null && now - this.#warnedAt < WARNING_INTERVAL_MS) return;
    this.#warnedAt = now;
    logger.warn(`the client ${settings.id} cannot use the cluster: ${problem}`);
  }

  #onReachable(): void {
    const { logger, settings } = this.#instance;
    if (this.#clusterId !== null && this.#clusterId !== this.#currentCluster) {
      logger.warn(
        `the client ${settings.id} now uses cluster ${this.#currentCluster}, which has replaced ${this.#clusterId}, ` +
          'for example in a restore. Its locks and leases have ended, and the data may be older',
      );
    } else if (this.#warnedAt !== null) logger.warn(`the client ${settings.id} can use the cluster again`);
    this.#clusterId = this.#currentCluster;
    this.#warnedAt = null;
  }
}

/** The errors of a client name the options of `connect`, which a service does not have. */
function adviceFor(error: unknown): string {
  switch (Object(error).reason) {
    case 'not-trusted':
      return 'Set KONTIKI_CERTS on the members and on this instance, to certificates of the same authority';
    case 'not-served':
      return 'Members serve clients only with KONTIKI_CERTS or KONTIKI_INSECURE=true, and need the same `sql` and `module` as this instance';
    default:
      return 'Check that a majority of the members is running. If the cluster was restored or recovered with other members, restart this instance with their KONTIKI_ENDPOINTS';
  }
}
