import type { CommandDefinition } from '../../command.ts';
import { connectionHelp, connectionParameters } from '../cluster/connection.ts';

const { '--group <name>': _, ...connection } = connectionParameters;

const hostParameters = {
  ...connection,
  '--endpoints <list>':
    'the hosts, as ID=HOST:PORT separated by commas; other members of their groups are discovered',
  '--timeout <duration>': 'how long to wait for each answer of a host',
  '--allow-unrelated-hosts': 'treat the hosts as one set although no group connects them',
} as const;

const operationParameters = {
  '--concurrency <n>': { help: 'how many groups to work on at a time', default: '4' },
  ...hostParameters,
} as const;

const operationHelp = `
You can interrupt the command at any point and run it again. It exits with 1,
and lists the problems, if it makes no progress for about 20 seconds.
${connectionHelp}`;

export const hosts = {
  name: 'hosts',
  description: 'Spread the groups of several RaftHosts, or drain or replace a host.',
  help: `
  kontiki hosts list`,
} as const satisfies CommandDefinition;

export const hostsList = {
  name: 'hosts list',
  description: 'List the hosts, and the leader and members of every group.',
  parameters: hostParameters,
  help: `
  kontiki hosts list

The command exits with 1 if a host does not answer or a group has a problem.
${connectionHelp}`,
} as const satisfies CommandDefinition;

export const hostsBalance = {
  name: 'hosts balance',
  description: 'Spread the leaders evenly over the hosts, without moving any data.',
  parameters: operationParameters,
  help: `
  kontiki hosts balance
${operationHelp}`,
} as const satisfies CommandDefinition;

export const hostsDrain = {
  name: 'hosts drain',
  description: 'Move the leaders off a host, and check that it is safe to stop it.',
  parameters: {
    '<host>': 'id of the host',
    '--replicas': 'also move its replicas to the other hosts, to retire it',
    ...operationParameters,
  },
  help: `
  kontiki hosts drain h2

Other drains count the host as stopped until it restarts or is released. Then
run \`kontiki hosts balance\` to give it leaders again. With --replicas, it gets
no replicas until you run \`kontiki hosts release\`.
${operationHelp}`,
} as const satisfies CommandDefinition;

export const hostsRelease = {
  name: 'hosts release',
  description: 'Let a drained host have replicas and leaders again.',
  parameters: { '<host>': 'id of the host', ...operationParameters },
  ignores: [{ options: ['--concurrency'] }],
  help: `
  kontiki hosts release h2
${operationHelp}`,
} as const satisfies CommandDefinition;

export const hostsReplicas = {
  name: 'hosts replicas',
  description: 'Set the number of replicas of every group.',
  parameters: {
    '<count>': 'how many voters each group should have',
    '--shrink': 'allow deleting replicas of the groups that have more',
    ...operationParameters,
  },
  help: `
  kontiki hosts replicas 5

Start the new hosts first, and include them in --endpoints. Existing replicas
stay where they are, so run \`kontiki hosts rebalance\` afterwards.
${operationHelp}`,
} as const satisfies CommandDefinition;

export const hostsReplace = {
  name: 'hosts replace',
  description: 'Move all replicas of a host, which may be down, to a new host.',
  parameters: {
    '<host>': 'id of the host to replace',
    '[by]': 'id of the new host; omit it if the same host is back with an empty disk',
    ...operationParameters,
  },
  help: `
  kontiki hosts replace h2 h4

Start the new host first, and include it in --endpoints.
${operationHelp}`,
} as const satisfies CommandDefinition;

export const hostsRebalance = {
  name: 'hosts rebalance',
  description: 'Spread the replicas and leaders evenly, and delete the old copies.',
  parameters: operationParameters,
  help: `
  kontiki hosts rebalance

To use a new host, start it and include it in --endpoints.
${operationHelp}`,
} as const satisfies CommandDefinition;
