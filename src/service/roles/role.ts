import type { Client, Route } from '../../client/client.ts';
import type { ClientSettings } from '../../client/options.ts';
import type { Anything } from '../../common/requests/read-options.ts';
import type { RequestOptions } from '../../common/requests/request.ts';
import type { Metrics } from '../../metrics/catalogue.ts';
import type { DialChild } from '../../platform/processes.ts';
import type { DialledReplica } from '../../transport/client-channel.ts';
import type { Validity } from '../../transport/tcp/tls/tls-expiry.ts';
import type { Answers, Opened } from '../messages.ts';
import type { ServiceOptions } from '../options.ts';
import type { MemberSettings } from '../settings.ts';

export type AnyClient = Client<Anything, Anything, Anything, Anything>;
export type AnyClientSettings = ClientSettings<Anything, Anything, Anything, Anything>;

/** The differences between a member (`MemberThread`) and a client instance (`RemoteMembers`). */
export interface Role {
  readonly hasReplicas: boolean;
  /** The pause between two checks of an instance that is not ready yet. */
  readonly pollIntervalMs: number;
  /** Connects to a query process, if the instance has any. */
  readonly dialChild?: DialChild | undefined;
  open(settings: MemberSettings, options: ServiceOptions): Promise<Opened>;
  clientSettings(options: object, id: string): AnyClientSettings;
  /** Returns why the instance is not ready, or null if its member does not answer. */
  problems(timeoutMs: number): Promise<readonly string[] | null>;
  /** Resolves with null if the instance has no member that answers in time. */
  ask<Question extends keyof Answers>(
    question: Question,
    timeoutMs: number,
  ): Promise<Answers[Question] | null>;
  /**
   * Returns the member that takes the backup of this client's group. It is absent if the instance's own
   * member does.
   */
  backupSource?(client: AnyClient, route: Route, limits: RequestOptions): Promise<DialledReplica>;
  /** A member lacks this method and the next, because its replicas report its certificates. */
  certificates?(): readonly Validity[];
  metrics?(): Pick<Metrics, 'transport_certificate_expiry_timestamp_seconds'>;
  close(): Promise<void>;
}
