import type { NewCluster } from '../../../src/storage/index.ts';

/** Formats the members of a newly created cluster, with instructions for starting them. */
export function formatNewCluster(
  { clusterId, group, members }: NewCluster,
  settings: { readonly out: string; readonly backend: string; readonly shards: number },
): string {
  const width = Math.max(...members.map(({ id }) => id.length));
  const lines = members.map(
    ({ id, address, incarnation }) =>
      `  ${id.padEnd(width)}  at ${address}  ${settings.out}/${id}  (incarnation ${incarnation})`,
  );
  const shards = settings.shards === 1 ? '' : `, shards: ${settings.shards}`;
  const ofGroup = group === 'default' ? '' : ` of group ${group}`;
  return (
    `Created cluster ${clusterId}. Members${ofGroup}:\n${lines.join('\n')}\n` +
    'Move each directory to the machine of its replica. Start the replica there with the id and address above and\n' +
    `fileStorage({ directory, backend: '${settings.backend}'${shards} }). You can leave a bootstrap list unchanged: it is\n` +
    'ignored because the directory is not empty. Replicas of the old cluster that still run are now a separate\n' +
    'cluster. Stop them, or clients may keep writing to it.\n'
  );
}
