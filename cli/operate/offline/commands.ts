import type { CommandDefinition } from '../../command.ts';
import { atParameter } from '../past/commands.ts';

/** The options that describe the cluster that `restore` or `recover` creates. */
const newCluster = {
  '--out <dir>': {
    help: 'directory in which to create <dir>/<id> for each member; must not exist yet',
    required: true,
  },
  '--member <id=host:port>': {
    help: 'a member of the new cluster; repeat for each member (for a service, the default is KONTIKI_ENDPOINTS)',
    repeats: true,
  },
  '--service': 'create directories that start() opens; implied by the backup or directory of a service',
  '--token-floor <n>':
    'the fencing tokens of locks continue above this number; the default, date, is the microseconds since 1970',
  '--wait-for-leases':
    'wait for all leases of the former cluster, however long; by default, for those of locks and of a definition, up to a minute',
  '--no-wait-for-leases': 'do not wait, because the holders have stopped, or the result is only a trial',
  '--json': 'print the result as JSON',
} as const;

export const inspect = {
  name: 'inspect',
  description: 'Show the contents of backups and of the data directories of stopped replicas.',
  usage: '<dir-or-backup...> [--group <name>] [--entries <from..to>] [--json]',
  parameters: {
    '<directories...>': 'data directories of stopped replicas, backup files or archives; never modified',
    '--entries <from..to>': 'print these log entries instead of the summary (both ends inclusive)',
    '--group <name>': 'show only this group; required with --entries if there are several groups',
    '--json': 'print the summary as JSON, or with --entries one line of JSON per entry',
  },
  help: `
This command shows what files hold. \`kontiki verify\` reports only their damage,
with an exit code for scripts, and \`kontiki check\` compares running members.

For each directory, prints the replica's identity. For each group, prints the
term and vote, the range of the log, and its blocks and snapshots. Then lists
any damage (corrupt or missing data) by shard, block and entries. For the
directory of a RaftHost, also lists quarantined logs and the leftovers of
removed groups. For a backup file, prints its cluster, group, position and
members, and whether it is intact. For an archive, prints its ranges and gaps.

--entries prints the entries themselves. A command is decoded with the default
codec, or else shown as JSON or hex. Long commands are truncated. For a
definition with replicate: 'writes', it prints the handler, and then a line for
each row that the handler has written or deleted.

  kontiki inspect data/n1 data/n2
  kontiki inspect monday.backup
  kontiki inspect data/n1 --entries 100..120 --group orders

The replicas must be stopped. A LevelDB (backend level) is read from a copy in
the temporary directory; set TMPDIR (TEMP on Windows) to choose another one.

Exit codes:
  0    inspected, whether damaged or not (\`kontiki verify\` exits 1 on damage)
  2    a directory or file cannot be inspected
  3    disk error
  130  interrupted`,
} as const satisfies CommandDefinition;

export const verify = {
  name: 'verify',
  description: 'Check every byte in backups and in the data directories of stopped replicas.',
  usage: '<dir-or-backup...> [--json] [--sign <key>]',
  parameters: {
    '<directories...>': 'data directories of stopped replicas, backup files or archives; never modified',
    '--json': 'print the findings as JSON',
    '--sign <key>': 'print an audit report, signed with the Ed25519 private key in this file; implies --json',
  },
  help: `
This command finds damage in files. \`kontiki inspect\` shows what they hold, and
\`kontiki check\` compares the states of running members.

Checks every block, both copies of the term and vote, the other metadata files,
and every snapshot. Then assesses the directory as a replica would when opening
it, and also reports lost entries that a snapshot covers. Leftovers of a crash,
such as a torn write, do not count as damage. To repair a damaged replica, keep
a copy of its directory and start it: the other replicas repair it.

For a backup file, checks its length and all of its checksums. For an archive,
checks every file, and lists the ranges of moments and the gaps between them.

An audit report adds the time, the version of Kontiki and the SHA-256 digest of
every file to the findings. \`kontiki check-report\` checks its signature.

  kontiki verify data/n1 data/n2
  kontiki verify backup/* --json > verified.json
  kontiki verify monday.backup --json --sign audit.key > report.json

The replicas must be stopped. A LevelDB (backend level) is read from a copy in
the temporary directory; set TMPDIR (TEMP on Windows) to choose another one.

Exit codes:
  0    clean
  1    damage found
  2    a directory or file cannot be checked, whatever was found in the others
  3    disk error
  130  interrupted`,
} as const satisfies CommandDefinition;

export const checkReport = {
  name: 'check-report',
  description: 'Check the signature of an audit report that `kontiki verify --sign` wrote.',
  usage: '<report> --public-key <file> [--json]',
  parameters: {
    '<report>': 'the audit report',
    '--public-key <file>': { help: "the signer's Ed25519 public key, in PEM format", required: true },
    '--json': 'print the result as JSON',
  },
  help: `
Needs neither the network nor the verified data. Obtain the public key from the
signer separately: a key that comes with a report proves nothing.

  kontiki check-report report.json --public-key audit.pub

Exit codes:
  0    the signature is valid, whether or not the report lists damage
  1    the signature is missing or invalid
  2    the report or the key cannot be read`,
} as const satisfies CommandDefinition;

export const restore = {
  name: 'restore',
  description: 'Create a new cluster from a backup, or from a moment of an archive.',
  usage: '<backup> [--at <date>] --out <dir> [--member <id=host:port>...] [options]',
  parameters: {
    '<backup>':
      'a file that `kontiki backup`, cluster.backup() or node.backup() wrote, or the folder of an archive',
    '[others...]': 'with --service, the backups of the other groups, if they were taken one by one',
    ...atParameter,
    '--cluster-id <id>': 'the cluster to restore, if an archive holds several',
    ...newCluster,
    '--backend <name>': { help: 'storage backend of the new members: files or level', default: 'files' },
    '--shards <n>': {
      help: 'number of storage shards over which each member spreads its groups',
      default: '1',
    },
  },
  help: `
A restore loses the writes after the backup. If a member's directory survives,
\`kontiki recover\` may keep more. If only one member of a running cluster has a
wrong state, use \`kontiki repair\`.

Verifies the entire backup, then writes one data directory for each member.
Either all directories are created or none. The new cluster gets a new cluster
id. Start each replica on its directory as usual.

For a service, each directory holds all groups, and is a KONTIKI_DIRECTORY.
The members replay the entries of an archive when they start, with your code.

If the data has locks, stop the former cluster first: the command waits until
their leases have expired. The new fencing tokens start from this machine's date.

  kontiki restore shop.backup --out data
  kontiki restore /backups/shop --at 2027-01-10T14:02Z --out data
  kontiki restore monday.backup --out data --member n1=10.0.0.1:7001 --member n2=10.0.0.2:7001

Exit codes (nothing is created unless the code is 0):
  0    done
  2    refused
  3    disk error
  130  interrupted`,
} as const satisfies CommandDefinition;

export const recover = {
  name: 'recover',
  description: 'Create a new cluster from surviving replicas after permanent loss of the majority.',
  usage: '<surviving-dir...> --out <dir> [--member <id=host:port>...] [--group <name>] [--confirm <phrase>]',
  parameters: {
    '<directories...>': 'data directories of stopped replicas; only read, apart from taking their lock',
    ...newCluster,
    '--group <name>': 'the group to recover, if the directories hold several',
    '--quarantined <name>': {
      help: 'read this quarantined storage or log, as `kontiki quarantine` lists it, in place of the current one; repeat for each',
      repeats: true,
    },
    '--omit <index>': {
      help: 'replace the command at this log index, and its retries, with no-ops; repeat for each command (for a service, also GROUP:INDEX)',
      repeats: true,
    },
    '--confirm <phrase>':
      'the confirmation phrase printed at the end of the report; without it nothing is changed',
  },
  help: `
This command needs a member's directory. With only a backup, use
\`kontiki restore\`. If only one member of a running cluster has a wrong state,
use \`kontiki repair\`.

Use this only if a majority of the cluster is permanently lost, or with --omit
if a committed command never ends. Otherwise start the majority instead, which
loses no data.

Run it without --confirm first. It then changes nothing, and reports what each
survivor holds, which one is chosen, which entries may be lost, and which
uncommitted entries may become committed. Run it again with the confirmation
phrase at the end of that report. Either all member directories are created or
none. The new cluster refuses members of the old cluster that come back later.

Given the directories of a service, it recovers all groups. They may end at
different moments, so a job may be recorded as done without its SQL writes.

If the data has locks, the command waits until their leases have expired. The
new fencing tokens start from this machine's date.

  kontiki recover /var/lib/shop --out data
  kontiki recover left/n1 left/n3 --out data --member n1=10.0.0.1:7001 --member n2=10.0.0.2:7001

Exit codes (nothing is created unless the code is 0):
  0    done
  2    refused
  3    disk error
  4    not confirmed
  130  interrupted`,
} as const satisfies CommandDefinition;

export const quarantine = {
  name: 'quarantine',
  description: 'List or delete the quarantined copies of a stopped member.',
  usage: '<dir> [--delete <name>...] [--force] [--json]',
  parameters: {
    '<directory>': 'the directory of a service member, of a storage, or of a state machine',
    '--delete <name>': { help: 'permanently delete the copy with this name; repeat for each', repeats: true },
    '--force': 'delete even if the member has not rejoined its cluster yet',
    '--json': 'print the result as JSON',
  },
  ignores: [{ options: ['--force'], without: '--delete' }],
  help: `
A member keeps the data that it cannot use, because it is damaged, rolled back
or replaced, and fetches a good copy from the others. It never deletes such a
quarantined copy, and refuses to start once it would have too many. Delete them
when the cluster is healthy. \`kontiki recover --quarantined\` reads one.

  kontiki quarantine /var/lib/shop
  kontiki quarantine /var/lib/shop --delete raft/damaged-1 --delete sql/quarantined-1

Exit codes:
  0    done
  2    refused
  3    disk error
  130  interrupted`,
} as const satisfies CommandDefinition;

export const adopt = {
  name: 'adopt',
  description: 'Move a restored or recovered group into a directory that holds other groups.',
  usage: '<source-dir> --into <dir> [--replace]',
  parameters: {
    '<source-dir>': "one member's directory as created by restore or recover; removed afterwards",
    '--into <dir>': {
      help: "the same member's data directory, which holds its other groups; stop its process first",
      required: true,
    },
    '--replace': 'remove the existing data of the group from that directory',
    '--json': 'print the result as JSON',
  },
  help: `
Use this with a RaftHost to restore or recover one group and leave the other
groups unchanged. Run it once for each member, on that member's machine.

  kontiki restore orders.backup --out restored --member n1=10.0.0.1:7001 --member n2=10.0.0.2:7001
  kontiki adopt restored/n1 --into data/n1 --replace

Exit codes (the group is unchanged unless the code is 0):
  0    done
  2    refused
  3    disk error
  130  interrupted`,
} as const satisfies CommandDefinition;
