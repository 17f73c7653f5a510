import type { Mutant } from '../../mutant.ts';

/** Bugs in the outcomes of public calls. Only a workload with `calls` reaches most of them. */
export const callMutants: readonly Mutant[] = [
  {
    name: 'abort-is-ignored',
    description: 'A request keeps waiting after its signal is aborted.',
    source: 'a common mistake',
    file: 'src/common/requests/request.js',
    edits: [{ find: 'onAborted(reason) {', plant: 'onAborted(reason) { return;' }],
  },
  {
    name: 'aborted-command-called-dropped',
    description: 'An aborted proposal is reported as having no effect, although it is already in the log.',
    source: 'dissertation 6.3',
    file: 'src/common/requests/request.js',
    edits: [{ find: "giveUp(this.inLog, 'aborted by", plant: "giveUp(false, 'aborted by" }],
  },
  {
    name: 'follower-serves-no-reads',
    description: 'A follower ignores the read index that it asked the leader for.',
    source: 'dissertation 6.4',
    file: 'src/raft/receive.js',
    edits: [{ find: 'handleReadIndexResponse(context, from, message);', plant: ';' }],
  },
  {
    name: 'client-stays-with-a-silent-leader',
    description: 'A client keeps sending to a leader that does not answer it, although the followers do.',
    source: 'Kontiki 0.4.0',
    file: 'src/client/replica-link.js',
    edits: [{ find: 'this.isSilent = isSilent;', plant: '' }],
  },
  {
    name: 'staleness-is-not-bounded',
    description: 'A local read ignores its `maxStalenessMs` once the replica has any proof of freshness.',
    source: 'a common mistake',
    file: 'src/node/reads/read-queue.js',
    edits: [{ find: ' || provenMs > maxStalenessMs', plant: '' }],
  },
  {
    name: 'query-during-a-command',
    description: 'A query runs while the state machine is awaiting in the middle of a command.',
    source: 'a common mistake',
    file: 'src/node/apply/applier.js',
    edits: [{ find: 'return this.midCommand || ', plant: 'return ' }],
  },
  {
    name: 'snapshot-call-returns-an-old-one',
    description: '`snapshot()` resolves with the stored snapshot, although more entries have been applied.',
    source: 'a common mistake',
    file: 'src/node/snapshots/snapshot-taker.js',
    edits: [
      {
        find: '    take() {',
        plant:
          '    take() { const old = this.#boot?.core.state.snapshot; if (old) return Promise.resolve(old);',
      },
    ],
  },
  {
    name: 'backup-checksum-omits-head',
    description: "A backup's checksum does not cover its header, so the backup cannot be restored.",
    source: 'a common mistake',
    file: 'src/node/snapshots/backup.js',
    edits: [{ find: 'digest.update(head);', plant: '' }],
  },
  {
    name: 'step-down-does-nothing',
    description: '`stepDown()` returns, and the replica remains the leader.',
    source: 'a common mistake',
    file: 'src/raft/election/leadership-transfer.js',
    edits: [{ find: "stepDownAndYield(context, 'it was asked to step down');", plant: '' }],
  },
  {
    name: 'transfer-names-a-later-leader',
    description: 'A leadership transfer resolves with the latest leader instead of its target.',
    source: 'found by fuzzing Kontiki',
    testOnly: true,
    file: 'src/node/leadership/leadership-requests.js',
    edits: [{ find: 'request.succeed(elected)', plant: 'request.succeed(leader)' }],
  },
  {
    name: 'update-clears-metadata',
    description: "An update of a member's address also clears its metadata.",
    source: 'a common mistake',
    file: 'src/raft/membership/membership-plan.js',
    edits: [
      {
        find: 'changes.metadata === undefined ? {} : { metadata: changes.metadata }',
        plant: '{ metadata: changes.metadata }',
      },
    ],
  },
  {
    name: 'demotion-clears-metadata',
    description: 'A voter loses its metadata when it is demoted.',
    source: 'a common mistake',
    file: 'src/raft/membership/membership-plan.js',
    edits: [
      {
        find: 'this.#sets.learners.push(member);',
        plant: 'this.#sets.learners.push(normalizeMember({ ...member, metadata: {} }));',
      },
    ],
  },
  {
    name: 'abort-completes-the-change',
    description:
      'Aborting a membership change in its joint phase installs the new voters instead of the old ones.',
    source: 'dissertation 4.3',
    file: 'src/raft/membership/active-change.js',
    edits: [{ find: 'beforeJoint(configuration, learners)', plant: 'change.plan.target' }],
  },
  {
    name: 'some-proposals-are-never-answered',
    description: 'Every seventh proposal is applied, but its caller waits until the timeout.',
    source: 'a common mistake',
    file: 'src/node/base/pending-requests.js',
    edits: [
      {
        find: 'registered.waiter.succeed(result);',
        plant: 'entry.index % 7 === 0 || registered.waiter.succeed(result);',
      },
    ],
  },
  {
    name: 'completed-change-is-never-answered',
    description: 'A membership change completes, but its caller waits until the timeout.',
    source: 'a common mistake',
    file: 'src/node/membership/membership-requests.js',
    edits: [{ find: 'pending?.succeed(configuration);', plant: ';' }],
  },
  {
    name: 'heavy-command-is-refused-and-appended',
    description: 'A leader refuses a forwarded command for its weight, but also appends it.',
    source: 'docs/reference/memory.md',
    file: 'src/node/proposals/forwarding/forwarded-proposals.js',
    edits: [
      {
        find: 'return proposals;\n        const count',
        plant: `{
          this.#actions.propose(offered.slice(0, 1), from, false);
          return proposals;
        }
        const count`,
      },
    ],
  },
];
