import type { RaftNodeOptions } from '../../../src/node/options.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { StartupFlags } from '../machine.ts';

/**
 * Returns the `bootstrap` or `join` option for one Raft group's replica on a simulated machine. Every other
 * machine is assumed to be at its original address, whose host is its id.
 *
 * @param bootstrapPosition - The index, among the initial members, of the one that creates the group. The
 *   other members wait for it.
 */
export function startupOptions(
  self: { readonly id: NodeId; readonly address: string },
  addressOf: (host: string) => string,
  flags: StartupFlags,
  bootstrapPosition: number,
): Pick<RaftNodeOptions<unknown, unknown, unknown, unknown>, 'bootstrap' | 'join'> {
  const at = (id: NodeId): { id: NodeId; address: string } => ({
    id,
    address: id === self.id ? self.address : addressOf(id),
  });
  if (!('members' in flags)) return { join: { seeds: flags.seeds.map(at) } };
  const members = flags.members.map(at);
  const first = bootstrapPosition % members.length;
  return { bootstrap: { members: [...members.slice(first), ...members.slice(0, first)] } };
}
