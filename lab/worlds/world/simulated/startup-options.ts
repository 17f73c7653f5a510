import type { RaftNodeOptions } from '../../../../src/node/options.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { StartupFlags } from '../machine.ts';

/**
 * Returns the `bootstrap` or `join` option for one Raft group's replica on a simulated machine. The list of
 * initial members has the original address of every other machine. Seeds have their current addresses, as an operator
 * who moves several servers would give them.
 *
 * @param bootstrapPosition - The index, among the initial members, of the one that creates the group. The
 *   other members wait for it.
 */
export function startupOptions(
  self: { readonly id: NodeId; readonly address: string },
  addresses: { original(id: NodeId): string; current(id: NodeId): string },
  flags: StartupFlags,
  bootstrapPosition: number,
): Pick<RaftNodeOptions<unknown, unknown, unknown, unknown>, 'bootstrap' | 'join'> {
  const locate = (
    ids: readonly NodeId[],
    addressOf: (id: NodeId) => string,
  ): { id: NodeId; address: string }[] =>
    ids.map((id) => ({ id, address: id === self.id ? self.address : addressOf(id) }));
  if (!('members' in flags)) return { join: { seeds: locate(flags.seeds, addresses.current) } };
  const members = locate(flags.members, addresses.original);
  const first = bootstrapPosition % members.length;
  return { bootstrap: { members: [...members.slice(first), ...members.slice(0, first)] } };
}
