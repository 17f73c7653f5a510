import type { CommandDefinition } from '../../command.ts';
import {
  connectionHelp,
  connectionParameters,
  networkOptions,
  standaloneHelp,
} from '../cluster/connection.ts';
import { atParameter } from '../past/commands.ts';

export const rows = {
  name: 'rows',
  description: 'List, print, correct or import the tables of a state machine from defineStateMachine.',
  usage: `[table] [key] [options]
       kontiki rows put <table> [row] [options]
       kontiki rows delete <table> [key] [options]
       kontiki rows import <table> <file> [options]`,
  parameters: {
    '[words...]': 'a table and a key, or put, delete or import with their arguments',
    '--prefix <key>': 'print the rows whose keys begin with these whole parts',
    '--index <name>': 'order the rows by this index, and look up the key or prefix in it',
    '--backup <path>': 'read this backup or archive instead of a running cluster',
    ...atParameter,
    '--file <path>': 'for put, read the row from this file, or with - from standard input',
    '--confirm <phrase>': 'make the correction for which this phrase was printed',
    '--dry-run': 'for import, compare the whole file with the table, and write nothing',
    '--force': 'for import, also add rows with a new type in a field, or that an index misses',
    ...connectionParameters,
  },
  ignores: [{ options: networkOptions, with: '--backup' }],
  help: `
It needs the admin right, and \`replicate: 'writes'\`. A terminal gets a table.
A pipe, a file or --json gets one row per line, which put takes back exactly.
A key is text, a number, or JSON such as '"42"' or '["oslo",7]'.

Without --confirm, put and delete change nothing, and print what they would
replace. They run no handler or schema, and emit no event.

import reads an export or a JSON array, with - from standard input. It adds only
rows whose keys are absent, so you can repeat it after an interruption. It runs
no handler or schema either, and changes no counter.
It stops at a row whose types differ from the stored ones, and exits with 0 only
if the table has every row as the file does.
With --dry-run, it shows each field's types beside the stored ones, and how many
rows each index would leave out.

  kontiki rows
  kontiki rows users --backup monday.backup > users.jsonl
  kontiki rows users 42 --backup /backups/shop --at 10m
  kontiki rows users --index byEmail ada@example.org
  kontiki rows import users users.jsonl --dry-run
  kontiki rows import users users.jsonl
  kontiki rows users 42 > row.json
  kontiki rows put users --file row.json
  kontiki rows delete users 42
${connectionHelp}${standaloneHelp}

Exit codes:
  0    done
  1    no such row, not confirmed, refused, or the output or import is incomplete
  2    invalid input, or the group does not run a definition
  3    the cluster was not reached, did not accept the caller, or timed out
  4    the correction, or a batch of the import, may or may not have taken effect
  130  interrupted`,
} as const satisfies CommandDefinition;
