import { recoverPrepared } from '../../src/storage/offline/recover-cluster.ts';
import { restorePrepared } from '../../src/storage/offline/restore-backup.ts';
import { membersOf } from './replicas.ts';
import type { SimulatedHosts } from './simulated-hosts.ts';

type Machine = ReturnType<SimulatedHosts['machine']>;

/** Puts a file on the disk of a machine that is not running. */
export function putFile({ disk }: Machine, path: string, bytes: Uint8Array): void {
  const content = disk.copy();
  disk.replace({ ...content, files: [...content.files, [path, bytes]] });
}

/**
 * Creates a new cluster of one in `${out}/${id}`, as an operator would: from the backup or, if that is null, from
 * the data directory of the stopped replica. Returns the platform of the operator's process. Coordination gets no floor
 * and no wait, so that its tests show what the state machine and a coordinator do by themselves.
 */
export async function rebuild(world: SimulatedHosts, id: string, backup: Uint8Array | null, out = '/new') {
  const machine = world.machine(id);
  if (backup !== null) putFile(machine, `${out}.backup`, backup);
  const target = { out, members: membersOf([id]), platform: machine.platform() };
  if (backup !== null) await world.settle(restorePrepared({ ...target, backup: `${out}.backup` }));
  else {
    const recovery = { ...target, survivors: ['/data'] };
    const { account } = await world.settle(recoverPrepared(recovery));
    await world.settle(recoverPrepared({ ...recovery, confirm: account.phrase }));
  }
  return target.platform;
}
