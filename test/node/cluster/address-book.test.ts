import { describe, expect, it } from 'vitest';
import { AddressBook } from '../../../src/node/membership/address-book.ts';
import {
  type Configuration,
  emptyConfiguration,
  type Member,
} from '../../../src/raft/membership/configuration.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import type { Peer } from '../../../src/transport/contract.ts';

const member = (id: string, incarnation = 'i', address = id): Member => ({ id, incarnation, address });
const configuration = (id: string, voters: Member[], outgoing: Member[] = []): Configuration => ({
  ...emptyConfiguration,
  id,
  voters,
  outgoing,
});

function createAddressBook(...configurations: Configuration[]) {
  const peerLists: string[][] = [];
  const show = ({ id, incarnation, address }: Peer): string => `${id}/${incarnation ?? '?'}@${address}`;
  const book = new AddressBook({ setPeers: (peers) => peerLists.push(peers.map(show)) }, () => 'n1');
  const state = {
    self: { id: 'n1', incarnation: 'i', boot: 1 },
    configurations: configurations.map((one, position) => ({ index: position + 1, configuration: one })),
    commitIndex: configurations.length,
    newcomers: [] as RaftState['newcomers'],
    progress: [] as { departing: object | null }[],
  };
  const follow = (hints: readonly Peer[] = noHints) => book.follow(state as unknown as RaftState, hints);
  return { state, peerLists, follow };
}

const noHints: readonly Peer[] = [];
const newcomer = (id: string, incarnation: string, address = id) =>
  ({ member: { id, incarnation }, address }) as unknown as RaftState['newcomers'][number];

describe('the list of peer addresses that a replica gives its transport (AddressBook)', () => {
  it('has every member except this replica, and is set only once while nothing changes', () => {
    const listed = configuration('1.1', [member('n1'), member('n2'), member('n3')]);
    const { peerLists, follow } = createAddressBook(listed);
    expect(follow()).toBe(listed);
    expect(peerLists).toEqual([['n2/i@n2', 'n3/i@n3']]);
    expect(follow()).toBeNull();
    expect(peerLists).toHaveLength(1);
  });

  it('includes both incarnations of one id, except one at the address of this replica', () => {
    const { peerLists, follow } = createAddressBook(
      configuration('1.1', [
        member('n1', 'old'),
        member('n1'),
        member('n2', 'old'),
        member('n2', 'new', 'there'),
      ]),
    );
    follow();
    expect(peerLists).toEqual([['n2/old@n2', 'n2/new@there']]);
  });

  it('includes a node while it asks to join, but keeps a member at its configured address', () => {
    const { state, peerLists, follow } = createAddressBook(
      configuration('1.1', [member('n1'), member('n2')]),
    );
    follow();
    state.newcomers = [newcomer('n2', 'i', 'a-copy'), newcomer('n4', 'x'), newcomer('n1', 'double', 'there')];
    expect(follow()).toBeNull();
    expect(peerLists.at(-1)).toEqual(['n2/i@n2', 'n4/x@n4', 'n1/double@there']);
    state.newcomers = [...state.newcomers];
    follow();
    expect(peerLists).toHaveLength(2);
    state.newcomers = state.newcomers.map((one) => ({ ...one, isSilent: one.member.id === 'n4' }));
    follow();
    expect(peerLists.at(-1)).toEqual(['n2/i@n2', 'n1/double@there']);
  });

  it('lists the address to which a join request is sent before that of a configured member with the same id', () => {
    const { peerLists, follow } = createAddressBook(configuration('1.1', [member('n1'), member('n2')]));
    follow([{ id: 'n2', incarnation: null, address: 'moved' }]);
    expect(peerLists).toEqual([['n2/?@moved', 'n2/i@n2']]);
  });

  it('includes removed members until their removal is committed and they have been notified', () => {
    const joint = configuration('1.1', [member('n2')], [member('n1'), member('n2'), member('n3')]);
    const { state, peerLists, follow } = createAddressBook(
      joint,
      configuration('2.1', [member('n1'), member('n2')]),
    );
    state.commitIndex = 1;
    follow();
    expect(peerLists.at(-1)).toEqual(['n2/i@n2', 'n3/i@n3']);
    state.commitIndex = 2;
    state.progress = [{ departing: {} }];
    follow();
    expect(peerLists).toHaveLength(1);
    state.progress = [{ departing: null }];
    follow();
    expect(peerLists.at(-1)).toEqual(['n2/i@n2']);
  });
});
