import type { CommandDefinition } from '../../command.ts';
import { connectionHelp, connectionParameters, standaloneHelp } from '../cluster/connection.ts';

/** The option with which a command that reads a backup reads a moment of an archive. */
export const atParameter = {
  '--at <date>':
    'for an archive, use its last moment up to this date, such as 2027-01-10T14:02Z, or this long ago, such as 10m (default: the latest)',
} as const;

export const archive = {
  name: 'archive',
  description: 'Keep backups and every later entry in a folder, until you stop it.',
  usage: '<folder> [--keep <duration>] [options]',
  parameters: {
    '<folder>': 'a folder for the archive alone; it is created if necessary',
    '--keep <duration>':
      'keep every moment of this period, such as 14d, and delete older files (default: delete nothing)',
    ...connectionParameters,
  },
  help: `
About once a second while entries arrive, the archive records a moment, to which
\`kontiki restore --at\` can return. \`kontiki history\` and \`kontiki undo\` read it too.
It needs the grant admin:read, and covers all groups of a service, or --group.

It outlasts elections, outages, a full disk and a restore of the cluster, and
continues after its own restart. A second archive on the same folder waits. You
can copy the folder at any time. \`kontiki status\` shows how far it is behind.

  kontiki archive /backups/shop --keep 14d
  kontiki inspect /backups/shop
${connectionHelp}${standaloneHelp}

Exit codes:
  0  stopped by a signal, after a last moment
  1  the members refuse an archive, for example because they need an upgrade
  2  invalid input, or the folder has other contents
  3  the folder cannot be used, or the members do not accept the caller`,
} as const satisfies CommandDefinition;

export const history = {
  name: 'history',
  description: 'List the entries in an archive that have changed a row or a table.',
  usage: '[table] [key] --backup <archive> [--since <date>] [--until <date>] [--json]',
  parameters: {
    '[words...]': 'a table and a key, as for `kontiki rows`',
    '--backup <archive>': { help: 'the folder that `kontiki archive` writes', required: true },
    '--since <date>': 'begin at this date, such as 2027-01-10T14:02Z, or this long ago, such as 10m',
    '--until <date>': 'end at this date, or this long ago',
    '--cluster-id <id>': 'the cluster to read, if the archive holds several',
    '--json': 'print one line of JSON for each entry and each gap',
  },
  help: `
Each line has an entry's index, the date of its moment, its handler, and its
caller and user. For a key or a cell, the fields before and after it follow.
Otherwise it counts the entry's rows. It needs a definition with
\`replicate: 'writes'\`, runs none of its code, and does not connect to the cluster.

  kontiki history --backup /backups/shop --since 1h
  kontiki history orders 42 --backup /backups/shop

Exit codes:
  0    done, even if the archive has gaps, which are listed
  2    invalid input, or the archive cannot be read
  130  interrupted`,
} as const satisfies CommandDefinition;

export const undo = {
  name: 'undo',
  description: 'Give the rows that one entry has changed their former values.',
  usage: '<index> --backup <archive> [--confirm <phrase>] [--force] [options]',
  parameters: {
    '<index>': 'the index of the entry, as `kontiki history` lists it',
    '--backup <archive>': { help: 'the folder that `kontiki archive` writes', required: true },
    '--confirm <phrase>': 'carry out the undo for which this phrase was printed',
    '--force': 'go on although some rows must be left alone, or a version was activated since',
    ...connectionParameters,
  },
  help: `
It puts back the rows and cells that the entry deleted or overwrote, and removes
those that it added. Without --confirm, it changes nothing and shows a preview.
It needs the admin right, and a definition with \`replicate: 'writes'\`.

It leaves alone each row that has been written since, or that a unique index
would refuse. It runs no handler, and undoes no timer, event or task. The rows
return in batches, so the application can see a part of them. After an
interruption, run the same command again.

  kontiki undo 5731 --backup /backups/shop
${connectionHelp}${standaloneHelp}

Exit codes:
  0    done, apart from the rows that --force has left alone
  1    not confirmed, --force is needed, or refused
  2    invalid input, or the archive lacks the entry or is of another cluster
  3    the cluster was not reached, did not accept the caller, or timed out
  4    a batch may or may not have taken effect
  130  interrupted`,
} as const satisfies CommandDefinition;
