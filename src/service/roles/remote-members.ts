import type { Route } from '../../client/client.ts';
import { ClientSecret } from '../../client/client-secret.ts';
import { clientSettings } from '../../client/options.ts';
import type { PlainLogger } from '../../common/plain-logger.ts';
import type { RequestOptions } from '../../common/requests/request.ts';
import type { Metrics } from '../../metrics/catalogue.ts';
import { earliestExpiries } from '../../metrics/certificate-expiries.ts';
import { utf8Text } from '../../platform/bytes/utf8-text.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { DialledReplica } from '../../transport/client-channel.ts';
import type { Secret } from '../../transport/tcp/tls/secret.ts';
import type { Validity } from '../../transport/tcp/tls/tls-expiry.ts';
import { type Certificates, certificatesOf } from '../../transport/tcp/tls/tls-options.ts';
import { readChangingFile } from '../inputs/changing-file.ts';
import { type Credentials, credentialsOf } from '../inputs/credentials.ts';
import { groupsOf } from '../inputs/module.ts';
import type { Opened } from '../messages.ts';
import type { MemberModule, ServiceGroup } from '../options.ts';
import type { ServicePlatform } from '../platform.ts';
import type { MemberSettings } from '../settings.ts';
import type { AnyClient, AnyClientSettings, Role } from './role.ts';

interface ClientInstance {
  readonly settings: MemberSettings;
  readonly module: MemberModule;
  readonly clients: ReadonlyMap<ServiceGroup, AnyClient>;
  readonly logger: PlainLogger;
}

const RELOAD_INTERVAL_MS = 60_000;

/** The cluster as an instance with the role `client` reaches it: over the network, without a replica of its own. */
export class RemoteMembers implements Role {
  readonly hasReplicas = false;
  /** A check fails early only if every member refuses it, and the next check connects to them all again. */
  readonly pollIntervalMs = 250;
  readonly #platform: ServicePlatform;
  readonly #instance: ClientInstance;
  /** One value for all groups, so that their clients share a connection to each member. */
  readonly #credentials: {
    readonly secret: Secret | (() => Secret) | undefined;
    readonly tls: Credentials['tls'];
  };
  readonly #secret: ClientSecret | null;
  readonly #certificates: Certificates | null;
  #reloadedAt: number;
  #clusterId: string | null = null;

  constructor(platform: ServicePlatform, instance: ClientInstance) {
    this.#platform = platform;
    this.#instance = instance;
    const { secret, plain, tls } = credentialsOf(instance.settings, instance.module) ?? {};
    const { credentialFile: file } = instance.settings;
    const read = file === undefined ? undefined : () => readCredential(file);
    const own = secret === undefined || plain === 'dialled' ? null : new ClientSecret(secret, read);
    this.#secret = own;
    this.#credentials = {
      secret: own !== null && read !== undefined ? () => own.reload() : own?.reload(),
      tls,
    };
    // `clientSettings` refuses invalid certificates.
    this.#certificates = certificatesOf(tls, []);
    this.#reloadedAt = platform.clock.now();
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
      ...this.#credentials,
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
    const problems = (await Promise.all(checks)).flat();
    if (problems.length === 0) this.#logClusterChange();
    return problems;
  }

  ask(): Promise<null> {
    return Promise.resolve(null);
  }

  /** Any member can take a backup, and a leader is one that is known to be up. */
  async backupSource(client: AnyClient, route: Route, limits: RequestOptions): Promise<DialledReplica> {
    const leader = await client.waitForLeader(limits);
    // The route leads to a follower if the leader does not answer this instance.
    const { id, address } = route() ?? leader;
    return { id, address };
  }

  /**
   * Returns the certificates or the credential that a new connection would use. Connections last for months, so without
   * this check an expiry would go unnoticed until one breaks.
   */
  certificates(): readonly Validity[] {
    const now = this.#platform.clock.now();
    if (now - this.#reloadedAt >= RELOAD_INTERVAL_MS) {
      this.#reloadedAt = now;
      this.#certificates?.reload();
      this.#secret?.reload();
    }
    return this.#certificates?.credentials.statuses ?? [this.#secret?.validity ?? []].flat();
  }

  metrics(): Pick<Metrics, 'transport_certificate_expiry_timestamp_seconds'> {
    return { transport_certificate_expiry_timestamp_seconds: earliestExpiries(this.certificates()) };
  }

  async close(): Promise<void> {}

  #logClusterChange(): void {
    const { clients, logger, settings } = this.#instance;
    const [former, clusterId] = [this.#clusterId, clients.get('default')?.clusterId ?? null];
    this.#clusterId = clusterId;
    if (former === null || former === clusterId) return;
    const message =
      `the client ${settings.id} now uses cluster ${clusterId}, which has replaced ${former}, ` +
      'for example in a restore. Its locks and leases have ended, and the data may be older';
    logger.warn({ clusterId }, message);
  }
}

function readCredential(path: string): string {
  try {
    return utf8Text(readChangingFile(path));
  } catch (cause) {
    throw new Error(`cannot read ${path}: ${messageOf(cause)}`, { cause });
  }
}

/** The errors of a client name the options of `connect`, which a service does not have. */
function adviceFor(error: unknown): string {
  switch (Object(error).reason) {
    case 'not-trusted':
      return 'Give the members and this instance the same KONTIKI_SECRET, or KONTIKI_CERTS of the same authority. A credential must be made from that secret, and be neither expired nor revoked';
    case 'not-served':
      return 'The members need the same `sql` and `module` as this instance';
    default:
      return 'Check that a majority of the members is running. If the cluster was restored or recovered with other members, restart this instance with their KONTIKI_ENDPOINTS';
  }
}
