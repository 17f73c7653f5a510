import { correctionOf, doubtAboutHost, parseEndpoints } from '../../../src/service/inputs/endpoints.ts';
import type { NewCluster, NewMember } from '../../../src/storage/index.ts';
import { table } from '../../../src/tooling/table.ts';
import { parseAddress } from '../../../src/transport/address.ts';

/** Parses the values of `--member`, each of the form `id=host:port`. Appends any errors to `problems`. */
export function parseMembers(
  values: readonly string[],
  problems: string[],
  source = '--member',
): NewMember[] {
  const members: NewMember[] = [];
  for (const endpoint of values.flatMap(parseEndpoints)) {
    const { text, id, address } = endpoint;
    const [parsed, doubt, correction] = [
      parseAddress(address),
      doubtAboutHost(endpoint),
      correctionOf(endpoint),
    ];
    if (id === undefined) {
      problems.push(`${source}: found ${JSON.stringify(text)}, expected <id>=<host:port>${correction}`);
    } else if (typeof parsed === 'string') problems.push(`${source} ${id}: ${parsed}${correction}`);
    else if (doubt !== null) problems.push(`${source}: ${doubt}`);
    else if (parsed.port === 0) problems.push(`${source} ${id}: port 0 is not reachable by other members`);
    else members.push({ id, address });
  }
  if (values.some((value) => parseEndpoints(value).length === 0))
    problems.push(`${source}: found an empty value, expected <id>=<host:port>`);
  return members;
}

/** Formats the members of a newly created cluster, with instructions for starting them. */
export function formatNewCluster(
  { clusterId, group, members }: NewCluster,
  settings: { readonly out: string; readonly backend: string; readonly shards: number },
): string {
  const lines = table(
    members.map(({ id, address, incarnation }) => [
      '',
      id,
      `at ${address}`,
      `${settings.out}/${id}`,
      `(incarnation ${incarnation})`,
    ]),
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
