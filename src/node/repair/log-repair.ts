import type { DamageStatus } from '../../common/status/node-status.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Random } from '../../platform/random.ts';
import { envelopeOf } from '../../raft/context.ts';
import type { GroupId, NodeId } from '../../raft/identity.ts';
import { members } from '../../raft/membership/configuration.ts';
import type { Envelope, RepairAnswer, RepairRequest } from '../../raft/message.ts';
import type { Peer } from '../../transport/contract.ts';
import type { Boot, BootActions } from '../base/boot.ts';
import type { Instruments } from '../base/instruments.ts';
import type { BootService } from '../base/service.ts';
import type { ClusterStartup } from '../membership/cluster-startup.ts';
import { RepairSource } from './repair-source.ts';
import { Repairer } from './repairer.ts';

interface LogRepairSettings {
  readonly group: GroupId;
  readonly clock: Clock;
  readonly random: Random;
}

interface LogRepairActions extends Pick<BootActions, 'input' | 'send' | 'emit' | 'storageFailed'> {
  /** Called when other replicas have supplied all that the log lacked. */
  supplied(): void;
}

/**
 * Handles log damage during one boot (one opening of the storage). It repairs the local log from other
 * replicas, serves their repair requests, and reports when damage is found and when it is repaired. The core
 * decides what a damaged replica may do in the meantime.
 */
export class LogRepair implements BootService {
  readonly receives = ['RepairRequest', 'RepairAnswer'] as const;
  readonly #boot: Boot;
  readonly #settings: LogRepairSettings;
  readonly #actions: LogRepairActions;
  readonly #source: RepairSource;
  readonly #repairer: Repairer;
  readonly #suppliers = new Set<NodeId>();
  #repairedEntries = 0;
  #filled = false;
  #begun = false;
  /** True if the log was damaged when it was opened and has not been seen intact since. */
  #isDamaged: boolean;

  /** @param startup - Lists the nodes that this replica knows of besides the members of its configuration. */
  constructor(
    boot: Boot,
    settings: LogRepairSettings,
    startup: Pick<ClusterStartup, 'hints'>,
    instruments: Pick<Instruments, 'entriesRepaired'>,
    actions: LogRepairActions,
  ) {
    const { self, log, core } = boot;
    this.#boot = boot;
    this.#settings = settings;
    this.#actions = actions;
    this.#isDamaged = log.recovered.damage !== null || log.recovered.hardState.missing !== undefined;
    this.#source = new RepairSource(log, core.state, core.state.options.messageBytesMax, {
      send: (to, answer) => this.#send(to, answer),
      storageFailed: actions.storageFailed,
    });
    const { clock, random } = settings;
    this.#repairer = new Repairer(
      { self, log, state: core.state, clock, random, peers: () => this.#peers(startup.hints) },
      {
        send: (id, request) => this.#send({ id, incarnation: null }, request),
        entriesRepaired: (from, count) => {
          this.#repairedEntries += count;
          this.#suppliers.add(from);
          instruments.entriesRepaired(count);
        },
        supplied: actions.supplied,
        repaired: (recovered) => {
          this.#filled = true;
          actions.input((now) => core.repaired(now, recovered));
        },
        abandoned: () => actions.input((now) => core.repairAbandoned(now)),
        storageFailed: actions.storageFailed,
      },
    );
  }

  /** The current state of the damage and its repair, or null if the log is intact. */
  get damage(): DamageStatus | null {
    if (!this.#isDamaged) return null;
    const { state } = this.#boot.core;
    return {
      report: this.#boot.log.recovered.damage?.report ?? null,
      holes: this.#repairer.holes,
      missing: state.hardState.missing ?? null,
      repairing: state.repairing,
      repairedEntries: this.#repairedEntries,
      failures: [...this.#repairer.failures].map(([peer, reason]) => ({ peer, reason })),
    };
  }

  /**
   * Emits `damage-repaired` once the log is complete again. The first call starts
   * the repair, because by then the transport has the peers' addresses.
   */
  afterDrain(): boolean {
    if (!this.#begun) this.#begin();
    if (!this.#isDamaged) return false;
    if (this.#isIncomplete()) return true;
    this.#isDamaged = false;
    this.#actions.emit('damage-repaired', {
      report: this.#boot.log.recovered.damage?.report ?? null,
      by: this.#filled ? 'peers' : 'leader',
      entries: this.#repairedEntries,
      peers: [...this.#suppliers],
    });
    if (!this.#filled) this.#actions.supplied();
    return false;
  }

  stop(): void {
    this.#source.stop();
    this.#repairer.stop();
  }

  /** @returns True if the envelope was a repair message and has been handled. */
  receive(envelope: Envelope): boolean {
    const { from, message } = envelope;
    if (message.kind === 'RepairRequest') {
      if (this.#isAddressedToSelf(envelope)) this.#source.receive(from, message);
      return true;
    }
    if (message.kind === 'RepairAnswer') {
      if (this.#isAddressedToSelf(envelope)) this.#repairer.onAnswer(from.id, message);
      return true;
    }
    return false;
  }

  #begin(): void {
    this.#begun = true;
    const { damage, covered } = this.#boot.log.recovered;
    if (covered !== undefined) this.#actions.emit('damage-covered', covered);
    if (damage !== null) this.#actions.emit('damage-found', damage);
    if (this.#isDamaged) this.#repairer.start();
  }

  /**
   * Whether a repair message is addressed to this replica. It need not name an incarnation, because any
   * replica may answer. A request gives the index and term of an entry at or after the missing range, and by
   * Log Matching every log with that entry has the same entries before it.
   */
  #isAddressedToSelf({ clusterId, group, from, to }: Envelope): boolean {
    const { self, core } = this.#boot;
    const isNamed = to.id === self.id && (to.incarnation === null || to.incarnation === self.incarnation);
    const isSameCluster = clusterId !== null && clusterId === core.state.clusterId;
    return isNamed && isSameCluster && group === this.#settings.group && from.id !== self.id;
  }

  /** Whether the log is still marked incomplete, in memory or in the durable hard state. */
  #isIncomplete(): boolean {
    const { hardState, durable } = this.#boot.core.state;
    return hardState.missing !== undefined || durable.hardState.missing !== undefined;
  }

  #peers(hints: readonly Peer[]): NodeId[] {
    const { leader, configurations } = this.#boot.core.state;
    // Request the missing entries from the members of the previous configuration too, because the latest
    // configuration may not have reached any other replica.
    const listed = configurations.slice(-2).flatMap(({ configuration }) => members(configuration));
    // The intact part of the damaged log may contain no configuration, so also take peers from the last
    // configuration that the storage knows of.
    const { damage } = this.#boot.log.recovered;
    const lastKnown = damage?.configuration === undefined ? [] : members(damage.configuration);
    const known = [...(leader === null ? [] : [leader]), ...listed, ...lastKnown, ...hints];
    const ids = new Set(known.map(({ id }) => id));
    ids.delete(this.#boot.self.id);
    return [...ids];
  }

  #send(to: Envelope['to'], message: RepairRequest | RepairAnswer): void {
    this.#actions.send(envelopeOf(this.#boot.core.state, to, message));
  }
}
