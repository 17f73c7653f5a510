import { sameMember } from '../../raft/identity.ts';
import type { Configuration, Member } from '../../raft/membership/configuration.ts';
import { members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { Newcomer } from '../../raft/membership/state.ts';
import type { BootstrapMember } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Peer, Transport } from '../../transport/contract.ts';

/**
 * Tells the transport whom it may be asked to reach, and where: whoever the configuration in force lists, or
 * the one before it as long as that matters, whoever asks to be let in, and whom this replica asks itself.
 * Looked at after every drain, so it compares by identity first: the core replaces these objects when they
 * change, and never changes them in place.
 */
export class AddressBook {
  readonly #transport: Pick<Transport, 'setPeers'>;
  readonly #ownAddress: (state: RaftState) => string | null;
  readonly #given: readonly BootstrapMember[];
  #configuration: Configuration | null = null;
  #before: Configuration | null = null;
  /** Of a log that lost its beginning; the core knows nobody then, until it has it back. */
  #lastKnown: Configuration | null = null;
  #newcomers: readonly Newcomer[] = [];
  #hints: readonly Peer[] = [];
  #told = '[]';

  /**
   * @param ownAddress - where this replica itself is reached.
   * @param given - the operator's list of this start.
   */
  constructor(
    transport: Pick<Transport, 'setPeers'>,
    ownAddress: (state: RaftState) => string | null,
    given: readonly BootstrapMember[] = [],
  ) {
    this.#transport = transport;
    this.#ownAddress = ownAddress;
    this.#given = given;
  }

  /**
   * A new boot: its configuration is told anew.
   *
   * @param lastKnown - whom a damaged log may be repaired from, while the core knows of no configuration.
   */
  begin(lastKnown: Configuration | null): void {
    this.#configuration = null;
    this.#lastKnown = lastKnown;
  }

  /** @returns the configuration, when it is another than at the last look; else null. */
  follow(state: RaftState, hints: readonly Peer[]): Configuration | null {
    const configuration = currentConfiguration(state);
    const before = configurationBefore(state);
    const isNews = configuration !== this.#configuration;
    const isOther = isNews || before !== this.#before;
    if (!isOther && state.newcomers === this.#newcomers && hints === this.#hints) return null;
    this.#configuration = configuration;
    this.#before = before;
    this.#newcomers = state.newcomers;
    this.#hints = hints;
    this.#tell(state, configuration);
    return isNews && configuration.voters.length > 0 ? configuration : null;
  }

  #tell(state: RaftState, configuration: Configuration): void {
    const own = { id: state.self.id, address: this.#ownAddress(state) };
    const others = [this.#before, configuration.voters.length === 0 ? this.#lastKnown : null];
    const listed = [configuration, ...others.filter((one) => one !== null)].flatMap(members);
    // Under its own name there is somebody else only elsewhere: at its own address is this one, or was.
    const peers = peersOf(state, listed, this.#hints, this.#given).filter(
      ({ id, address }) => id !== own.id || address !== own.address,
    );
    const text = JSON.stringify(peers);
    if (text !== this.#told) this.#transport.setPeers(peers);
    this.#told = text;
  }
}

/**
 * The configuration before the one in force, as long as somebody needs those that only it lists: a leader that
 * removes itself needs the answers of the others until that is committed, and tells those that it removed.
 */
function configurationBefore({ configurations, commitIndex, progress }: RaftState): Configuration | null {
  const latest = configurations.at(-1);
  const before = configurations.at(-2);
  if (latest === undefined || before === undefined) return null;
  const isNeeded = latest.index > commitIndex || progress.some(({ departing }) => departing !== null);
  return isNeeded ? before.configuration : null;
}

/**
 * Addresses are hints: who is there says so itself. A member is looked for where the configuration has it, and then wherever
 * else this replica was told that somebody of its id is, by its operator's list or by whoever it asked: all may have moved
 * since it last heard of them. Not where somebody with a member's name says that it is: that may be a copy of it, which
 * votes as if it were the member.
 *
 * Of several that share an id, one whom this replica asks comes first, because what it is asked names no incarnation. Where a
 * pair that asks to be let in says it is reached, it is reached, and not where the lists have its id: there the member is
 * that it is a double of.
 */
function peersOf(
  state: RaftState,
  listed: readonly Member[],
  hints: readonly Peer[],
  given: readonly BootstrapMember[],
): Peer[] {
  const newcomers = state.newcomers.filter(
    ({ member, isSilent }) => !isSilent && !listed.some((one) => sameMember(one, member)),
  );
  const asksItself = ({ id, incarnation }: Peer): boolean =>
    newcomers.some(({ member }) => member.id === id && member.incarnation === incarnation);
  const known = [...hints.filter((hint) => !asksItself(hint)), ...listed];
  const places = [...known, ...given];
  const all: Peer[] = [
    ...known.map(({ id, incarnation, address }) => {
      const others = places.filter((place) => place.id === id && place.address !== address);
      const otherAddresses = [...new Set(others.map((place) => place.address))];
      return { id, incarnation, address, ...(otherAddresses.length === 0 ? {} : { otherAddresses }) };
    }),
    ...newcomers.map(({ member: { id, incarnation }, address }) => ({ id, incarnation, address })),
  ];
  const seen = new Set<string>();
  return all.filter(({ id, incarnation }) => {
    const key = `${id}/${incarnation ?? ''}`;
    const isSelf = id === state.self.id && incarnation === state.self.incarnation;
    if (isSelf || seen.has(key)) return false;
    seen.add(key);
    return true;
  });
}
