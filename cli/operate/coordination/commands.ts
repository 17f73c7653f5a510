import type { CommandDefinition } from '../../command.ts';
import { connectionHelp, connectionParameters } from '../cluster/connection.ts';

const exitCodes = (refused: string, ...others: readonly string[]): string =>
  [
    '\n\nExit codes:',
    '  0    done',
    `  1    ${refused}`,
    '  2    invalid input, or the group does not run kontiki/coordination',
    '  3    the cluster cannot be reached, or has no leader',
    ...others,
    '  130  interrupted',
  ].join('\n');

const OUTCOME_UNKNOWN = '  4    the write may or may not have taken effect';
const ifRevision = {
  '--if-revision <n>': "write only if the key's last put has this revision, or for 0 if it does not exist",
} as const;

// The argument for a key is called `name`, because `key` is the option for the private key.
export const kv = {
  name: 'kv',
  description: 'Read, write and watch the keys of a cluster that runs kontiki/coordination.',
  help: `
  kontiki kv get --prefix config/`,
} as const satisfies CommandDefinition;

export const kvGet = {
  name: 'kv get',
  description: 'Print the value of a key, or a table of keys.',
  usage: '<name> | --prefix <text> | --all [options]',
  parameters: {
    '[name]': 'the key to read',
    '--prefix <text>': 'read the keys that start with this text',
    '--all': 'read all keys',
    '--revision <n>': 'read the store as it was at this revision',
    ...connectionParameters,
  },
  help: `
The value of one key is printed as it is if it is a string, with its control
characters escaped, and otherwise as JSON. Use --json to get a string exactly.
The table shows every value as JSON, so strings have quotes there.

  kontiki kv get config/limit --endpoints n1=10.0.0.1:7001
  kontiki kv get --prefix config/ --json
${connectionHelp}${exitCodes('the key does not exist, or the revision is not in the history')}`,
} as const satisfies CommandDefinition;

export const kvPut = {
  name: 'kv put',
  description: 'Set a key.',
  usage: '<name> <value> [options]',
  parameters: {
    '<name>': 'the key to set',
    '<value>': 'the value, or - for standard input; a string unless --parse is given',
    '--parse': 'parse the value as JSON',
    ...ifRevision,
    ...connectionParameters,
  },
  help: `
A put detaches the key from its lease. Put -- before a key or value that
starts with a dash. For an empty string, pass '""' with --parse.

The value - reads the text of a pipe or a redirected file, with its line breaks.
It is a plain dash only after --. A pipe must begin to send data within
--timeout, or the key stays as it was.

  kontiki kv put config/greeting 'Good morning'
  kontiki kv put config/certificate - < server.pem
  kontiki kv put config/limit 100 --parse --if-revision 7
${connectionHelp}${exitCodes('the write was refused, and changed nothing', OUTCOME_UNKNOWN)}`,
} as const satisfies CommandDefinition;

export const kvDel = {
  name: 'kv del',
  description: 'Delete a key, or the keys with a prefix.',
  usage: '<name> | --prefix <text> [options]',
  parameters: {
    '[name]': 'the key to delete',
    '--prefix <text>': 'delete the keys that start with this text, if there are at most 10,000',
    '--in-pages': 'with --prefix, delete any number of keys, in several writes',
    ...ifRevision,
    ...connectionParameters,
  },
  help: `
Deleting a key that does not exist is not an error. With --in-pages, readers
can see a part of the keys deleted, and keys that are added meanwhile may stay.
After an interruption, run the command again.

  kontiki kv del config/limit
${connectionHelp}${exitCodes('the write was refused, and changed nothing', OUTCOME_UNKNOWN)}`,
} as const satisfies CommandDefinition;

export const kvWatch = {
  name: 'kv watch',
  description: 'Print each change of a key, or of a range of keys, until Ctrl-C.',
  usage: '<name> | --prefix <text> | --all [options]',
  parameters: {
    '[name]': 'the key to watch',
    '--prefix <text>': 'watch the keys that start with this text',
    '--all': 'watch all keys',
    '--initial': 'print the existing keys first',
    '--from-revision <n>': 'start at this revision (default: the next one)',
    ...connectionParameters,
  },
  help: `
Each change is one line, also with --json. --timeout limits only the first
contact with the cluster. After that, the watch waits through outages, and
misses no change.

  kontiki kv watch --prefix config/ --initial
${connectionHelp}${exitCodes('the next revision is no longer in the history')}`,
} as const satisfies CommandDefinition;

export const locks = {
  name: 'locks',
  description: 'List or release the locks and elections of kontiki/coordination.',
  usage: '[name] [options]',
  parameters: {
    '[name]': 'list only this lock',
    '--prefix <text>': 'list only the locks whose names start with this text',
    '--release': 'take the named lock from its holder, by revoking its lease',
    '--token <n>': 'with --release, release only the hold with this token',
    '--force': "with --release, accept that the lease's other locks and keys go too",
    ...connectionParameters,
  },
  help: `
The holders of each lock come first, and then its waiters, in the order in
which they will get it. OWNER and SINCE need version 2 of the state machine.

A holder that is still running learns of --release at its next renewal. Until
then, only its token can stop it.

  kontiki locks --endpoints n1=10.0.0.1:7001
${connectionHelp}${exitCodes('the cluster refused, or there was nothing to release', OUTCOME_UNKNOWN)}`,
} as const satisfies CommandDefinition;

export const jobs = {
  name: 'jobs',
  description: 'List the scheduled jobs with their last outcome and next run, or run one now.',
  usage: '[name] [options]',
  parameters: {
    '[name]': 'list only this job',
    '--run': 'run the named job now, and wait for its outcome',
    ...connectionParameters,
  },
  help: `
With --run, one of the instances that have scheduled the job runs it, after
any run that is in progress, and with the job's retries. The schedule is not
affected. Ctrl-C and --timeout end the wait, but not the run.

  kontiki jobs --endpoints n1=10.0.0.1:7001
  kontiki jobs nightly-report --run
${connectionHelp}${exitCodes('there is no such job, or the run failed', '  4    the run had not ended at the timeout')}`,
} as const satisfies CommandDefinition;
