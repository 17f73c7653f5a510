import type { CommandDefinition } from '../../command.ts';
import { connectionHelp, connectionParameters, networkOptions } from '../cluster/connection.ts';
import { atParameter } from '../past/commands.ts';

const driver = {
  '--driver <module>': {
    help: 'the SQLite driver, such as better-sqlite3',
    default: 'node:sqlite',
  },
} as const;

export const sql = {
  name: 'sql',
  description: 'Run a statement, a script or a prompt on a cluster that runs sqlDatabase.',
  usage: '[statement | --file <path>] [options]',
  parameters: {
    '[statement]': 'the SQL to run; several statements run atomically',
    '--file <path>': 'run this script atomically, as one command',
    ...connectionParameters,
  },
  help: `
Prints the rows of each statement as a table, with text in quotes and blobs in
hex. A file prints no rows. For a large dump, use \`kontiki sql-import\`.

Without a statement or a file, or with - for either, it runs the script that is
piped to it, or gives a prompt in a terminal. .tables and .schema [TABLE]
describe the database.

  kontiki sql "SELECT * FROM notes" --endpoints n1=10.0.0.1:7001
  kontiki sql --file seed.sql
  sqlite3 copy.sqlite '.dump notes' | kontiki sql
${connectionHelp}

Exit codes:
  0    done
  1    the SQL failed, and changed nothing
  2    invalid input, or the group does not run sqlDatabase
  3    the cluster cannot be reached, or has no leader
  4    the write may or may not have taken effect
  130  interrupted`,
} as const satisfies CommandDefinition;

export const sqlImport = {
  name: 'sql-import',
  description: 'Create a new cluster from an SQLite file or a dump.',
  usage: '<file> --out <dir> [--member <id=host:port>...] [options]',
  parameters: {
    '<file>': 'an SQLite database, or a script such as the output of .dump',
    '--out <dir>': {
      help: 'directory in which to create <dir>/<id> for each member; must not exist yet',
      required: true,
    },
    '--member <id=host:port>': {
      help: 'a member of the new cluster; repeat for each member (for a service, the default is KONTIKI_ENDPOINTS)',
      repeats: true,
    },
    '--group <name>': 'the group that the members will open',
    '--service': 'create directories that start() opens',
    '--migrated <n>': 'how many steps of `migrations` the file has had; required unless it records that',
    ...driver,
    '--json': 'print the result as JSON',
  },
  help: `
Checks the database, then writes one storage directory for each member. Start
each replica on its directory, with sqlDatabase as its state machine. With
--service, each directory is the KONTIKI_DIRECTORY of a new service instead.

The cluster runs only the migrations that the file has not had. Their number
comes from the journal of a migration tool, from user_version, or from --migrated.

  kontiki sql-import shop.sqlite --service --out data --migrated 3
  kontiki sql-import shop.sqlite --out data --member n1=10.0.0.1:7001 --member n2=10.0.0.2:7001

Exit codes (nothing is created unless the code is 0):
  0    done
  2    refused
  3    disk error
  130  interrupted`,
} as const satisfies CommandDefinition;

export const sqlExport = {
  name: 'sql-export',
  description: 'Write the database of a cluster or a backup as a plain SQLite file.',
  usage: '<file> [--backup <path> [--at <date>]] [options]',
  parameters: {
    '<file>': 'the SQLite file to create; must not exist yet',
    '--backup <path>': 'read this backup or archive instead of a running cluster',
    ...atParameter,
    ...driver,
    ...connectionParameters,
  },
  ignores: [{ options: networkOptions, with: '--backup' }],
  help: `
The file has none of Kontiki's tables. Without --backup, the command takes a
backup through the admin API, and keeps it beside the file until it is done.
For a moment of an archive, it replays the SQL after the last backup itself, so
--driver must have the members' functions.

  kontiki sql-export shop.sqlite --endpoints n1=10.0.0.1:7001
  kontiki sql-export shop.sqlite --backup monday.backup
  kontiki sql-export shop.sqlite --backup /backups/shop --at 2027-01-10T14:02Z
${connectionHelp}

Exit codes (nothing is created unless the code is 0):
  0    done
  2    refused
  3    disk error, or the cluster cannot be reached
  130  interrupted`,
} as const satisfies CommandDefinition;
