import { Retired } from '../../common/errors.ts';
import type { ReplicaId } from '../../raft/identity.ts';
import { type Metadata, SERVICE_MEMBER } from '../../raft/membership/configuration.ts';
import type { Transport } from '../../transport/contract.ts';
import type { BootActions } from '../base/boot.ts';

interface RetirementSettings {
  readonly metadata: Metadata;
  readonly transport: Pick<Transport, 'foundBy'>;
}

/**
 * Decides what a replica does once a leader has answered that another incarnation has replaced it.
 *
 * A replaced server usually stops for good. It may be an old machine that runs beside its successor, and with a new
 * incarnation it would take the membership back whenever that successor is down. The member of a service rejoins only if
 * the successor's committed address leads to this very process. It is then the successor itself, on an old copy of its
 * volume. Otherwise it keeps its data and waits, because its supervisor would restart it if it stopped.
 */
export class Retirement {
  /** Why this replica waits, or null if it is not known to be replaced. */
  report: string | null = null;
  readonly #self: ReplicaId;
  readonly #settings: RetirementSettings;
  readonly #actions: BootActions;
  #isProbing = false;

  constructor(self: ReplicaId, settings: RetirementSettings, actions: BootActions) {
    this.#self = self;
    this.#settings = settings;
    this.#actions = actions;
  }

  /** @param address - Null if the successor is running or removed. */
  async onRetired(address: string | null): Promise<void> {
    const { metadata, transport } = this.#settings;
    if (metadata[SERVICE_MEMBER] !== 'true') return this.#actions.stop(Retired.replaced(this.#self));
    const { id } = this.#self;
    this.report =
      `another server${address === null ? '' : ` at ${address}`} has replaced this copy of ${id}, which keeps its data and waits. ` +
      `If this is a former machine of ${id}, stop it. If it is the only one, move its data directory away and restart it`;
    if (address === null || this.#isProbing) return;
    this.#isProbing = true;
    const foundBy = (await transport.foundBy?.(address).catch(() => null)) ?? 'nobody';
    this.#isProbing = false;
    if (foundBy !== 'nobody') this.#actions.startAfresh('it is from before the member was replaced');
  }
}
