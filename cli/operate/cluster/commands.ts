import type { CommandDefinition } from '../../command.ts';
import { connectionHelp, connectionParameters, standaloneHelp } from './connection.ts';

/** The end of the help of a command that asks the cluster to do something. */
const operationHelp = `${connectionHelp}

Exit codes:
  0    done
  1    refused, or failed
  2    invalid input
  3    the cluster was not reached, did not accept the caller, or timed out
  4    the operation may or may not have taken effect
  130  interrupted`;

const service = { '--service': 'cover all groups of a service' } as const;

export const status = {
  name: 'status',
  description: 'Show the problems, the queues and the members of a running cluster.',
  parameters: {
    '--verbose': 'show terms, certificates and consistency of a healthy cluster too',
    '--watch': 'refresh until Ctrl-C; with --json, print one line per refresh',
    '--interval <duration>': { help: 'time between refreshes', default: '2s' },
    ...service,
    ...connectionParameters,
  },
  ignores: [{ options: ['--interval'], without: '--watch' }],
  help: `
Asks every member, so it also works without a quorum. LAG is the number of
committed entries that a member has not applied. VERSION is the active version
of the state machine, followed by the versions that the member supports. MEMORY
is what the keys or a definition take, and the size at which a shortage begins.

In a service, it shows every group unless --group names one, and a failing job
or a pending migration is a problem too.

  kontiki status
  kontiki status --endpoints n1=10.0.0.1:7001
${connectionHelp}${standaloneHelp}

Exit codes:
  0    healthy, even if tasks need attention
  1    degraded: the cluster serves requests, but has a problem
  2    invalid input
  3    unavailable: there is no leader, or no member answered the call
  130  interrupted`,
} as const satisfies CommandDefinition;

export const member = {
  name: 'member',
  description: 'List, add, remove, replace, promote or demote members.',
  help: `
  kontiki member add n4 --service`,
} as const satisfies CommandDefinition;

export const memberList = {
  name: 'member list',
  description: 'List the voters and learners, with their addresses.',
  parameters: { ...service, ...connectionParameters },
  help: `
  kontiki member list --service

Without a leader, the list is the latest one that any member has, and may be
outdated. \`kontiki status\` shows whether the members are up.
${operationHelp}`,
} as const satisfies CommandDefinition;

const changeParameters = {
  '--force': 'start the change even if a majority of the new voters is down',
  ...service,
  ...connectionParameters,
} as const;

const changeHelp = `
The change is atomic. The leader refuses it if the voters that are up would not
form a quorum afterwards. With --force, it waits for the missing voters instead,
and aborts the change if they stay away.

In a service, the groups are changed one after another, unless --group names
one. If that is interrupted, run the command again to finish it.

Without --timeout, the command waits a minute for the change to start, and then
for as long as the change runs. Ctrl-C and a timeout only end the wait. To stop
a change that has started, run \`kontiki member abort\`.
${operationHelp}`;

const newMemberHelp = `
Start the new server first, with an empty directory, so that it asks to join.
Its address comes from that request, unless you write ID=HOST:PORT. It gets
a vote only once it has caught up.
`;

export const memberAdd = {
  name: 'member add',
  description: 'Add servers to the cluster.',
  parameters: {
    '<ids...>': 'the new servers, each as ID or ID=HOST:PORT',
    '--learner': 'add them as learners, which receive the log but do not vote',
    ...changeParameters,
  },
  help: `
  kontiki member add n4 n5 --service
${newMemberHelp}${changeHelp}`,
} as const satisfies CommandDefinition;

export const memberRemove = {
  name: 'member remove',
  description: 'Remove members from the cluster.',
  parameters: { '<ids...>': 'the members to remove; they may be down', ...changeParameters },
  help: `
  kontiki member remove n5 --service
${changeHelp}`,
} as const satisfies CommandDefinition;

export const memberReplace = {
  name: 'member replace',
  description: 'Replace a member with a new server, in one step.',
  parameters: {
    '<id>': 'the member to replace; it may be down',
    '[by]': 'the new server, as ID or ID=HOST:PORT; omit it if it has the same id',
    ...changeParameters,
  },
  help: `
  kontiki member replace n3 n4 --service
${newMemberHelp}${changeHelp}`,
} as const satisfies CommandDefinition;

export const memberPromote = {
  name: 'member promote',
  description: 'Turn learners into voters.',
  parameters: { '<ids...>': 'the learners to promote', ...changeParameters },
  help: `
  kontiki member promote n4 --service
${changeHelp}`,
} as const satisfies CommandDefinition;

export const memberDemote = {
  name: 'member demote',
  description: 'Turn voters into learners.',
  parameters: { '<ids...>': 'the voters to demote', ...changeParameters },
  help: `
  kontiki member demote n4 --service
${changeHelp}`,
} as const satisfies CommandDefinition;

export const memberAbort = {
  name: 'member abort',
  description: 'Abort the membership change that is waiting for a server to catch up.',
  parameters: { ...service, ...connectionParameters },
  help: `
  kontiki member abort --service
${operationHelp}`,
} as const satisfies CommandDefinition;

export const transferLeader = {
  name: 'transfer-leader',
  description: 'Make another voter the leader.',
  parameters: {
    '[to]': 'the new leader (default: the current leader chooses)',
    ...connectionParameters,
  },
  help: `
  kontiki transfer-leader n2 --group sql
${operationHelp}`,
} as const satisfies CommandDefinition;

export const snapshot = {
  name: 'snapshot',
  description: 'Make a member take a snapshot, so that it can compact its log.',
  parameters: { '--member <id>': 'the member (default: the leader)', ...connectionParameters },
  help: `
A snapshot stays in the member's directory. To keep a copy, use \`kontiki backup\`.

  kontiki snapshot --member n2 --group sql
${operationHelp}`,
} as const satisfies CommandDefinition;

export const backup = {
  name: 'backup',
  description: 'Write a verified backup of a running cluster to a file.',
  parameters: {
    '<file>': 'the file to create',
    '--member <id>': 'the member that takes the backup (default: the leader)',
    '--local': 'back up what --member has applied; needs no quorum',
    '--overwrite': 'replace an earlier backup of this cluster, and move any other file aside',
    ...service,
    ...connectionParameters,
  },
  help: `
Unless you pass --local, the backup contains every command that the cluster
acknowledged before it began. The file appears only once it is complete, synced
and verified, and only its owner can read it. \`kontiki restore\` turns it into a
new cluster.

With --service, the file holds all groups of a service. That is also the default
for a service that has several groups.

  kontiki backup shop.backup --service
${operationHelp}`,
} as const satisfies CommandDefinition;

export const check = {
  name: 'check',
  description: 'Compare the states of all members at one log index.',
  parameters: { ...service, ...connectionParameters },
  help: `
This command asks running members whether they agree. For the files of a stopped
member or a backup, \`kontiki verify\` finds damage, and \`kontiki inspect\` shows
the contents. In a service, it checks every group unless --group names one.

  kontiki check
  kontiki check --group sql

Members compare the digest() of their state machines or, without that hook,
their snapshots. With neither, the check cannot pass. If the members differ,
use \`kontiki repair\`.
${connectionHelp}

Exit codes:
  0    all members agree
  1    members have diverged, or the check was refused
  2    invalid input
  3    the cluster was not reached, did not accept the caller, or has no leader
  4    unknown, for example because a member is down
  130  interrupted`,
} as const satisfies CommandDefinition;

export const repair = {
  name: 'repair',
  description: "Replace a diverged member's state with that of another member.",
  parameters: {
    '<member>': 'the member whose state is wrong',
    '--from <id>': { help: 'the member whose state is right', required: true },
    '--save <file>': { help: 'new file for a backup of the state that is replaced', required: true },
    ...connectionParameters,
  },
  help: `
This command corrects one member of a running cluster. \`kontiki restore\` and
\`kontiki recover\` create a new cluster, from a backup or from surviving members.

Nothing changes until the old state is saved and verified. The member does not
vote while it restores, so repair one member at a time, while the others are up.

  kontiki repair n3 --from n1 --save n3-before-repair.backup
${operationHelp}`,
} as const satisfies CommandDefinition;

export const upgrade = {
  name: 'upgrade',
  description: 'Activate a version of the state machine that every member supports.',
  parameters: {
    '[version]': 'the version to activate; with SQL, the number of migrations',
    '--dry-run': 'check the members and try the migration, but activate nothing',
    '--stamps': 'also activate stamps, and with SQLite the second rules',
    '--journal': 'start the journal of migrations of sqlDatabase; needs no version',
    '--command-format <n>': 'activate a command format of sqlDatabase; needs no version',
    ...connectionParameters,
  },
  ignores: [
    { options: ['--stamps'], with: '--journal' },
    { options: ['--stamps'], with: '--command-format' },
  ],
  help: `
  kontiki upgrade 2 --group machine --dry-run

Deploy the new code on every member first. An activation cannot be undone: code
that lacks the active version can no longer run in the cluster.

If the state machine can try its migration, the leader does so first, also with
--dry-run. Writes wait meanwhile, and a migration that fails changes nothing.

With replicate: 'writes', the command shows the migration's progress, and waits
for as long as there is any, unless you set a timeout. A dry run reports the rows
and the time.

If the version changes a definition to replicate: 'writes', the command first
checks that the members agree, and afterwards waits until each has a snapshot.
Change no handler until it has succeeded.

A database without a journal knows only how many migrations it has had.
--journal records the members' files as those migrations, and lists them. Check
that list with --dry-run first.

A database in command format 2 needs --command-format 3 for shared commits.
${operationHelp}`,
} as const satisfies CommandDefinition;

export const migrations = {
  name: 'migrations',
  description: 'List the applied and the pending migrations of an SQLite database.',
  parameters: {
    '--wait': 'wait until every member answers, and no migration is pending',
    ...connectionParameters,
  },
  help: `
  kontiki migrations --wait --timeout 10m

A migration is applied once every member has the same text for it. The list says
which members differ.

Use --wait after a deploy has restarted the members. It fails at once if the
leader's trial of a migration has failed. Its default --timeout is 5 minutes.
${operationHelp}`,
} as const satisfies CommandDefinition;
