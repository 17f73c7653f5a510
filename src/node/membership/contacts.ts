import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Peer } from '../../transport/contract.ts';

const CONTACTS_MAX = 32;

/**
 * The peers that sent their own address and must get responses there, although no local configuration lists
 * that address. Until this replica has a configuration, these are the nodes that sent it a bootstrap query, at
 * the addresses in their own bootstrap lists. After that, only the leader is kept.
 */
export class Contacts {
  readonly #changed: () => void;
  #peers: readonly Peer[] = [];

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  get peers(): readonly Peer[] {
    return this.#peers;
  }

  record(contact: Peer): void {
    const { id, incarnation, address } = contact;
    const known = this.#peers.find((one) => one.id === id);
    if (known?.incarnation === incarnation && known.address === address) return;
    this.#peers = [...this.#peers.filter((one) => one.id !== id), contact].slice(-CONTACTS_MAX);
    this.#changed();
  }

  prune(state: RaftState): void {
    if (this.#peers.length === 0 || currentConfiguration(state).voters.length === 0) return;
    const { leader } = state;
    const isLeader = ({ id, incarnation }: Peer): boolean =>
      id === leader?.id && incarnation === leader.incarnation;
    if (this.#peers.every(isLeader)) return;
    this.#peers = this.#peers.filter(isLeader);
    this.#changed();
  }
}
