import type { Clock } from '../platform/clock.ts';
import type { Transport } from '../transport/contract.ts';
import type { HostNotices } from './host-notices.ts';
import type { PlacedGroups } from './placed-groups.ts';
import type { SharedStorage } from './shared-storage.ts';

/** The key of an internal option of a host, whose value is a `HostOwner`. */
export const HOST_OWNER = Symbol('host owner');

/** The member of a service, as its host sees it. */
export interface HostOwner {
  /** Receives the groups and the admin API that accept clients, in place of the transport. */
  readonly clients: ClientListener;
  /**
   * Whether the host's port has only just been chosen. No existing cluster can list it, so no peer needs time
   * to call.
   */
  readonly hasNewAddress: boolean;
  /** The groups whose failure is no failure of the process, and so leaves the exit code alone. */
  readonly expendableGroups: readonly string[];
  /** Called before the host opens. */
  attach(control: HostControl): void;
}

export type ClientListener = Pick<Transport, 'serveClients' | 'stopServingClients'>;

/** The parts that the member of a service needs of its host beyond the public API. */
export interface HostControl {
  readonly groups: Pick<PlacedGroups, 'reopen'>;
  readonly storage: Pick<SharedStorage, 'holdsLastCopy'>;
  readonly notices: Pick<HostNotices, 'send' | 'listen'>;
  readonly clock: Clock;
}
