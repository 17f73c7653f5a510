import type { Mutant } from '../../mutant.ts';

const common = { source: 'docs/internals/decisions/0030-direct-steps.md', testOnly: true } as const;

/** Each breaks one condition of the statements that go straight to the writer. */
export const directStepMutants: readonly Mutant[] = [
  {
    ...common,
    name: 'direct-step-outlasts-its-permit',
    description: 'The writer goes on running direct steps after its permit has ended.',
    file: 'src/sqlite/database/writer/direct-admission.js',
    edits: [{ find: 'this.#open?.onEnded();\n        this.#open = null;', plant: 'this.#open?.onEnded();' }],
  },
  {
    ...common,
    name: 'direct-step-has-another-ticket',
    description: 'The writer runs a late direct step under the permit of a later ticket.',
    file: 'src/sqlite/database/writer/direct-admission.js',
    edits: [{ find: ' || permit.ticket !== step.ticket', plant: '' }],
  },
  {
    ...common,
    name: 'direct-step-precedes-a-call',
    description: 'The writer runs direct steps although a call of the replica is waiting.',
    file: 'src/sqlite/database/writer/serve-writer.js',
    edits: [{ find: 'writer.endDirect();', plant: '' }],
  },
  {
    ...common,
    name: 'direct-step-precedes-a-queued-call',
    description: 'The writer begins to run direct steps although it has read a later call of the replica.',
    file: 'src/sqlite/database/writer/serve-writer.js',
    edits: [{ find: 'request !== latest', plant: 'false' }],
  },
  {
    ...common,
    name: 'direct-step-outlasts-the-lock',
    description: 'The replica does not revoke the permit of a ticket that has lost the lock.',
    file: 'src/sqlite/database/replica-state.js',
    edits: [{ find: 'this.permits.revoke();', plant: '' }],
  },
  {
    ...common,
    name: 'direct-step-has-no-time-limit',
    description: 'Steps bypass the replica for as long as it makes no other call.',
    file: 'src/sqlite/database/protocol/steps.js',
    edits: [{ find: 'PERMIT_MS = 50', plant: 'PERMIT_MS = 2000' }],
  },
  {
    ...common,
    name: 'direct-step-escapes-the-disk-budget',
    description: 'A direct step runs with the limits on time and memory, but without the disk budget.',
    file: 'src/sqlite/database/writer/direct-admission.js',
    edits: [{ find: 'permit.limits', plant: '{ ...permit.limits, room: undefined }' }],
  },
  {
    ...common,
    name: 'direct-step-of-an-earlier-turn-runs',
    description: 'The writer runs the late step of a closed transaction, after one of its successor.',
    file: 'src/sqlite/database/writer/served-transaction.js',
    edits: [{ find: 'turn[0] < this.#latestTurn', plant: 'false' }],
  },
  {
    ...common,
    name: 'direct-step-is-resent-when-slow',
    description: 'A slow direct step is sent again through the replica.',
    file: 'src/sqlite/database/client/direct-steps.js',
    edits: [{ find: 'void this.#inquire(pending));', plant: "this.#giveUp()?.resolve(['declined']));" }],
  },
  {
    ...common,
    name: 'direct-step-is-resent-after-its-limit',
    description: 'A direct step that has exceeded its limit is run again by the next writer.',
    file: 'src/sqlite/database/writer/direct-permits.js',
    edits: [{ find: 'error.exit.exceeded !== undefined', plant: 'false' }],
  },
  {
    ...common,
    name: 'direct-step-skips-the-codec',
    description: 'A statement that the codec would refuse in its commit goes straight to the writer.',
    file: 'src/sqlite/database/client/direct-steps.js',
    edits: [{ find: 'statement === null || isPlain(statement)', plant: 'true' }],
  },
  {
    ...common,
    name: 'direct-step-carries-earlier-writes',
    description:
      "A transaction's earlier writes go straight to the writer, without the codec or a limit on size.",
    file: 'src/sqlite/database/client/direct-steps.js',
    edits: [{ find: ' && writes === null', plant: '' }],
  },
  {
    ...common,
    name: 'direct-step-is-refused-and-continues',
    description: 'A transaction continues after the writer has refused one of its direct steps.',
    file: 'src/sqlite/database/client/direct-steps.js',
    edits: [{ find: 'throw new SqlError(reply[1]);', plant: 'return reply[1];' }],
  },
  {
    ...common,
    name: 'direct-step-takes-a-write-for-a-query',
    description: 'A transaction continues after a direct write has been stopped at its limit.',
    file: 'src/sqlite/database/client/direct-steps.js',
    edits: [{ find: '!isQuery(step.statement[0])', plant: 'false' }],
  },
  {
    ...common,
    name: 'direct-step-takes-a-query-for-a-write',
    description: 'A direct query that is stopped at its limit ends its transaction.',
    file: 'src/sqlite/database/client/direct-steps.js',
    edits: [{ find: '!isQuery(step.statement[0])', plant: 'true' }],
  },
];
