import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { joinedVariables, SettingsReader } from '../../../src/service/inputs/reader.ts';
import type { NewCluster, NewMember } from '../../../src/storage/index.ts';
import { table } from '../../../src/tooling/table.ts';
import type { CliEnvironment } from '../../environment.ts';
import { parseMembers } from './new-cluster.ts';

export const isStorage = (path: string): boolean => existsSync(join(path, 'identity'));

/** Returns the storage directory inside the directory of a service, and any other path unchanged. */
export function storageOf(path: string): string {
  return !isStorage(path) && existsSync(join(path, 'raft')) ? join(path, 'raft') : path;
}

/** Returns the members of a new cluster. Those of a service default to the list with which it starts. */
export function newMembersOf(
  given: readonly string[] | undefined,
  isService: boolean,
  env: CliEnvironment,
  problems: string[],
): NewMember[] {
  if (given !== undefined) return parseMembers(given, problems);
  const reader = new SettingsReader<'endpoints'>({}, isService ? env.variables : {});
  const endpoints = reader.find('endpoints');
  const joined = joinedVariables({ KONTIKI_ENDPOINTS: endpoints?.literal });
  problems.push(...joined, ...reader.problems);
  if (joined.length > 0) return [];
  if (endpoints) return parseMembers([endpoints.value], problems, endpoints.source);
  problems.push(
    `required option '--member <id=host:port>' not specified${isService ? ', and KONTIKI_ENDPOINTS is not set' : ''}`,
    ...reader.misspellings,
  );
  return [];
}

/** Formats the members of a newly created service, with instructions for starting them. */
export function formatNewService(
  { groups, tokenFloor }: { readonly groups: readonly NewCluster[]; readonly tokenFloor?: number },
  { out, backend, shards }: { readonly out: string; readonly backend: string; readonly shards: number },
): string {
  const members = groups[0]?.members ?? [];
  const rows = members.map(({ id, address }) => ['', id, `at ${address}`, join(out, id)]);
  const lines = [
    ...groups.map(({ group, clusterId }) => `Created cluster ${clusterId} for group ${group}.`),
    tokenFloor === undefined
      ? 'This is a new service: it has no keys or job records, and its fencing tokens begin at 1.'
      : `The fencing tokens of locks continue above ${tokenFloor}, and a definition's meta.token from the new leader's date.\n` +
        'Its meta.index and its own counters go back with the data, so do not fence with them.',
    ...table(rows),
    'Stop every former member first. Then make each directory the KONTIKI_DIRECTORY of its member, owned by the user that',
    'runs the service. Move any former data away, instead of copying over it. Start the members with',
    `  KONTIKI_ENDPOINTS=${members.map(({ id, address }) => `${id}=${address}`).join(',')}`,
    ...(backend === 'files' && shards === 1
      ? []
      : [`  start({ storage: { backend: '${backend}', shards: ${shards} } })`]),
    'Client instances follow by themselves if the addresses are unchanged. Otherwise restart them with that list.',
  ];
  return `${lines.join('\n')}\n`;
}
