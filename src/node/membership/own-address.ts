import { type MemberId, type NodeId, sameMember } from '../../raft/identity.ts';
import { type Configuration, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { BootstrapMember } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import type { FoundBy, Transport } from '../../transport/contract.ts';

export interface OwnAddressSettings {
  readonly id: NodeId;
  readonly address: string | null;
  readonly bootstrap: readonly BootstrapMember[] | null;
  readonly join: readonly BootstrapMember[] | null;
  readonly transport: Pick<Transport, 'address' | 'listensEverywhere' | 'foundBy'>;
}

/**
 * Determines the address at which peers reach this replica: the one that the operator specified, or else the
 * one that the transport listens on. A wildcard listening address, which is usual in containers, cannot be
 * advertised, because each peer would connect to itself. In that case the address comes from the bootstrap or
 * join list, or else from the configuration.
 */
export class OwnAddress {
  readonly #settings: OwnAddressSettings;
  /**
   * This replica's address in the cluster configuration, if the startup options give a different one but a
   * test connection to the configured address did reach this replica. Otherwise null.
   */
  #confirmed: string | null = null;

  constructor(settings: OwnAddressSettings) {
    this.#settings = settings;
  }

  /** The address that the operator specified in the startup options, or null if there is none. */
  get specified(): string | null {
    const { id, address, bootstrap, join, transport } = this.#settings;
    const isWildcard = transport.listensEverywhere === true && address === transport.address;
    if (address !== null && !isWildcard) return address;
    return (bootstrap ?? join ?? []).find((one) => one.id === id)?.address ?? null;
  }

  /** The address from the startup options that this replica advertises. Null if it advertises another. */
  get explicit(): string | null {
    return this.#settings.transport.listensEverywhere === true ? this.specified : this.#settings.address;
  }

  /** Returns the address to advertise, or null if there is none. */
  in(state: RaftState): string | null {
    return this.#confirmed !== null && this.#confirmed === configuredAddress(state)
      ? this.#confirmed
      : this.#given(state);
  }

  /**
   * Returns this replica's address in the configuration if it conflicts with the startup options and the
   * transport can probe it, otherwise null. Either may be the newer one: an operator may have changed the
   * configuration since the options were written, or the reverse.
   */
  conflicting(state: RaftState): string | null {
    const configured = configuredAddress(state);
    const needsNoProbe = this.#settings.transport.foundBy === undefined || configured === this.#given(state);
    return needsNoProbe ? null : configured;
  }

  /**
   * Tests whether this replica can be reached at its address in the cluster configuration and at the one from
   * its startup options. The configured address wins if it works, unless the startup address is reachable
   * more widely (from other machines rather than only this one).
   */
  async probe(state: RaftState): Promise<ProbeResult> {
    const { transport } = this.#settings;
    const configured = configuredAddress(state);
    const reachabilityOf = async (address: string | null): Promise<number> =>
      address === null ? 0 : reachabilityOrder.indexOf((await transport.foundBy?.(address)) ?? 'nobody');
    const [atConfigured, atGiven] = await Promise.all([
      reachabilityOf(configured),
      reachabilityOf(this.#given(state)),
    ]);
    const preferConfigured = atConfigured > 0 && atConfigured >= atGiven;
    this.#confirmed = preferConfigured ? configured : null;
    if (preferConfigured) return 'configured';
    return atGiven > atConfigured ? 'given' : 'unknown';
  }

  #given(state: RaftState): string | null {
    const { address, transport } = this.#settings;
    if (transport.listensEverywhere === true) return this.specified ?? lastAddress(state);
    return address ?? transport.address;
  }
}

/**
 * Which of this replica's two conflicting addresses a test connection found to be correct: the one in the
 * cluster configuration (`configured`), the one in the startup options (`given`), or neither for certain
 * (`unknown`).
 */
export type ProbeResult = 'configured' | 'given' | 'unknown';

/**
 * The answers to "who can reach this replica at a given address?", ordered from least to most widely
 * reachable.
 */
const reachabilityOrder: readonly FoundBy[] = ['nobody', 'this-machine', 'others'];

/** Returns this replica's address in the current configuration, or null if it is not listed. */
export function configuredAddress(state: RaftState): string | null {
  return addressIn(currentConfiguration(state), state.self);
}

/**
 * Returns this replica's address in the latest configuration that lists it. A replica that its log shows as
 * removed still needs an address, to ask the other members whether it really was removed.
 */
function lastAddress({ configurations, self }: RaftState): string | null {
  const addresses = configurations.map(({ configuration }) => addressIn(configuration, self));
  return addresses.findLast((address) => address !== null) ?? null;
}

function addressIn(configuration: Configuration, self: MemberId): string | null {
  return members(configuration).find((member) => sameMember(member, self))?.address ?? null;
}
