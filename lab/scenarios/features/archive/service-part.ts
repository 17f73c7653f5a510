import { backupServers } from '../../../../src/service/backup/instance-backups.ts';
import { serviceAddress } from '../../../worlds/world/simulated/service/service-process.ts';
import type { ServicePart } from '../service/parts/contract.ts';
import { CheckedArchive } from './checked-archive.ts';

/** With `workload.service`, the archive of `workload.archive` follows all groups of the service. */
export const archivePart: ServicePart = {
  name: 'archive',
  simulate({ run, step }) {
    const spec = run.scenario.workload.archive;
    if (spec === undefined) return undefined;
    const members = run.cluster.bootstrapIds.map((id) => ({ id, address: serviceAddress(id) }));
    const archive = new CheckedArchive(run, spec, { members, group: undefined, connect: backupServers });
    const { verdicts, logs } = archive.world;
    return {
      checkers: verdicts.checkers,
      options: (options) => ({ ...options, module: { ...options.module, allowClientBackups: true } }),
      start: () => archive.start(),
      observe: (member, group, observation) => void logs.observe(member, group, observation),
      checkLive: () =>
        step('let its archive catch up', async () => {
          await archive.heal();
          await archive.catchUp();
          await archive.finish();
        }),
    };
  },
};
