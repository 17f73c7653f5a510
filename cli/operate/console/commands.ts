import type { CommandDefinition } from '../../command.ts';
import { connectionHelp, connectionParameters, standaloneHelp } from '../cluster/connection.ts';

export const webConsole = {
  name: 'console',
  description: 'Serve a page that shows the health, calls, queues and data of a cluster.',
  parameters: {
    '--port <n>': 'listen on this port of 127.0.0.1 (default: a free one)',
    '--backup <archive>': "show a row's history from the folder that `kontiki archive` writes",
    '--service': 'cover all groups of a service',
    ...connectionParameters,
  },
  help: `
Prints the address of the page, and serves it until Ctrl-C. The address holds a
random token, so treat it as a password. The console listens only on the
loopback. From another machine, use an SSH tunnel or \`kubectl port-forward\`.

The page can retry, delete, stop, pause and resume tasks, and shows the command
for each action. It changes no row and no member. With the grant admin:read it
only reads, and with admin:status it shows no rows or payloads.

  kontiki console
  kontiki console --endpoints n1=10.0.0.1:7001 --port 7070
${connectionHelp}${standaloneHelp}

Exit codes:
  2    invalid input, or the port is taken
  3    the members did not accept the caller
  130  interrupted`,
} as const satisfies CommandDefinition;
