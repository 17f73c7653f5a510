import type { Mutant } from '../../mutant.ts';

const RULES = 'src/coordination/machine/callers/rules.js';
/** Few scenarios of a general campaign have named callers. */
const common = { source: 'docs/reference/credentials.md', testOnly: true } as const;

/** Each of these bugs lets a named caller change or see what it may not. */
export const callerMutants: readonly Mutant[] = [
  {
    ...common,
    name: 'refused-lease-command-applies',
    description: "A command with another caller's lease is refused only after it has taken effect.",
    file: 'src/coordination/machine/coordination-machine.js',
    edits: [
      { find: "refuse('not-allowed', ", plant: "this.#run(own, meta, caller), refuse('not-allowed', " },
    ],
  },
  {
    ...common,
    name: 'batch-checks-its-first-put',
    description: 'The gate checks only the first key of a batch of puts.',
    file: RULES,
    edits: [{ find: 'at += 3', plant: 'at = fields.length' }],
  },
  {
    ...common,
    name: 'backup-reader-uses-sessions',
    description: 'A caller that can only read, and can take a backup, may send commands in a session.',
    file: 'src/node/clients/caller-gate.js',
    edits: [{ find: '!isBackupReader(caller)', plant: 'true' }],
  },
  {
    ...common,
    name: 'key-event-shows-its-transaction',
    description:
      'A watch of keys gets all changes of a transaction, also those that its caller may not read.',
    file: RULES,
    edits: [{ find: 'event.keys.every(read.has)', plant: 'true' }],
  },
  {
    ...common,
    name: 'users-share-idempotency-keys',
    description: 'The users of one caller get the recorded answers of each other.',
    file: 'src/definition/base/origin.js',
    edits: [{ find: 'JSON.stringify({ caller, user })', plant: 'JSON.stringify({ caller })' }],
  },
  {
    ...common,
    name: 'retry-through-another-caller-runs-again',
    description: "A user's idempotency key is known only to the caller that has first used it.",
    file: 'src/definition/replica/handlers/idempotency.js',
    edits: [{ find: 'record?.length === 6 ? record : undefined', plant: 'undefined' }],
  },
  {
    ...common,
    name: 'record-answers-another-command',
    description: 'A caller that forges the hash of a call gets the result of a command that it may not call.',
    file: 'src/definition/replica/handlers/idempotency.js',
    edits: [{ find: ' || (firstName ?? name) !== name', plant: '' }],
  },
  {
    ...common,
    name: 'callers-share-a-watch',
    description: 'The watches of different callers share one run of their query.',
    file: 'src/definition/replica/handlers/handlers.js',
    edits: [{ find: 'asksForVersion(call), caller, user]', plant: 'asksForVersion(call), user]' }],
  },
  {
    ...common,
    name: 'grant-covers-an-open-range',
    description: 'The grant of a prefix covers a range that begins in it and has no end.',
    file: 'src/coordination/machine/callers/rights.js',
    edits: [{ find: 'to?.startsWith(prefix) === true', plant: 'to?.startsWith(prefix) !== false' }],
  },
  {
    ...common,
    name: 'anyone-proclaims',
    description: 'A caller can proclaim with the token of another caller.',
    file: 'src/coordination/machine/callers/leases.js',
    edits: [{ find: '[state.locks.leaseOfToken(command[2])]', plant: '[]' }],
  },
  {
    ...common,
    name: 'group-grant-covers-its-queue',
    description: "The grant of a queue's groups allows a worker that takes all of its tasks.",
    file: 'src/definition/replica/plugin/caller-rules.js',
    edits: [
      {
        find: 'requireGrant(mayCall(address.queue), ',
        plant: "requireGrant(mayCall(address.queue) || mayCall(address.queue + '/a'), ",
      },
    ],
  },
  {
    ...common,
    name: 'callers-share-the-leases-of-a-definition',
    description: 'A named caller can renew, revoke and use the lease of another.',
    file: 'src/definition/replica/leases/lease-table.js',
    edits: [{ find: 'caller === undefined || caller === lease.caller', plant: 'true' }],
  },
  {
    ...common,
    name: 'monitor-takes-backups',
    description: '`admin:status` allows the admin calls that need `admin:read`.',
    file: 'src/node/admin/admin-service.js',
    edits: [
      {
        find: 'hasAdminGrant(caller, needed)',
        plant: "hasAdminGrant(caller, needed === 'read' ? 'status' : needed)",
      },
    ],
  },
];
