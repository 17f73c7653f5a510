import type { Mutant } from '../../mutant.ts';

const AGREEMENT = 'src/node/versions/version-agreement.js';
const TIMED_STATE = 'src/node/time/timed-state.js';

/** Bugs in version agreement, in the trial of a migration, in refused timers, and in the detection of divergence. */
export const upgradeMutants: readonly Mutant[] = [
  {
    name: 'check-passes-without-answers',
    description: 'A consistency check that some members did not answer reports agreement.',
    source: 'etcd #13766, #14325',
    file: 'src/node/consistency/checks.js',
    edits: [
      {
        find: '{ ...status, index }',
        plant:
          "{ ...status, index, ...(status.verdict === 'unknown' && !this.#isComplete(check) && { verdict: 'agreed' }) }",
      },
    ],
  },
  {
    name: 'leader-is-always-right',
    description: 'The replicas that differ from the leader are blamed, even if they are the majority.',
    source: 'etcd #14828',
    file: 'src/node/consistency/monitor.js',
    edits: [
      {
        find: 'this.comparison.evaluate(state.self, currentConfiguration(state), this.#requiredIndex)',
        plant: `this.comparison.evaluate(state.self, ((all) => state.role !== 'leader' || all.outgoing.length > 0 ? all : {
          ...all,
          voters: all.voters.filter(({ id }) => id === state.self.id),
          learners: [...all.voters.filter(({ id }) => id !== state.self.id), ...all.learners],
        })(currentConfiguration(state)), this.#requiredIndex)`,
      },
    ],
  },
  {
    name: 'compaction-raises-an-alarm',
    description: 'Replicas compare their refusals for entries that one of them skipped with a snapshot.',
    source: 'etcd #15919',
    file: 'src/node/consistency/evidence.js',
    edits: [{ find: 'this.from = restoredAt;', plant: 'this.from = 0;' }],
  },
  {
    name: 'restored-replica-is-a-witness',
    description: "A replica that copied another's state counts towards the majority.",
    source: 'docs/reference/consistency.md',
    file: 'src/node/consistency/comparison.js',
    edits: [{ find: 'restoredAt <= this.#verifiedIndex', plant: 'true' }],
  },
  {
    name: 'isolated-replica-serves-reads',
    description: 'A replica in the minority keeps answering reads.',
    source: 'docs/reference/consistency.md',
    file: 'src/node/consistency/consistency.js',
    edits: [{ find: 'this.#parts.reads.refuseAll(this.isolation);', plant: '' }],
  },
  {
    name: 'upgrade-with-a-quorum',
    description: 'A version is activated although a minority of the members lacks it.',
    source: 'Ra #490',
    file: AGREEMENT,
    edits: [
      { find: 'ids.length > 0', plant: '2 * ids.length >= this.#members().length' },
      {
        find: 'this.#membersLacking(poll).length === 0',
        plant: '2 * this.#membersLacking(poll).length < this.#members().length',
      },
    ],
  },
  {
    name: 'silence-counts-as-support',
    description: 'A version is activated although a member has not answered three queries.',
    source: 'docs/internals/decisions/0024',
    file: AGREEMENT,
    edits: [
      {
        find: 'this.#silentMembers().length === 0',
        plant: '(this.#silentMembers().length === 0 || poll.queries > 2)',
      },
    ],
  },
  {
    name: 'removed-member-blocks-the-upgrade',
    description: 'A leader keeps waiting for the support of a member that has been removed.',
    source: 'Ra #663',
    file: AGREEMENT,
    edits: [
      {
        find: 'members(currentConfiguration(this.#state))',
        plant: `(this.polled = [...members(currentConfiguration(this.#state)), ...(this.polled ?? [])]
          .filter((member, at, all) => all.findIndex((one) => sameMember(one, member)) === at))`,
      },
    ],
  },
  {
    name: 'versions-restrict-elections',
    description: 'An upgraded replica ignores the vote requests of a candidate that runs older code.',
    source: 'Ra #353',
    file: 'src/node/negotiation/negotiation.js',
    edits: [
      { find: "receives = ['RepairAnswer'", plant: "receives = ['RepairAnswer', 'RequestVote'" },
      {
        find: 'if (extension === null)\n            return false;',
        plant: `if (extension === null) {
          const own = this.#features.get('state-machine').max;
          if (own === 1 || !/^(Pre|Request)Vote$/.test(message.kind)) return false;
          this.ask(from);
          return (this.reportOf(from)?.features.get('state-machine').max ?? own) < own;
        }`,
      },
    ],
  },
  {
    name: 'old-replica-passes-the-activation',
    description: 'A replica applies the activation of a version that its code lacks.',
    source: 'docs/reference/state-machines.md#versions',
    file: 'src/node/versions/applied-versions.js',
    edits: [{ find: 'refusal !== null', plant: 'false' }],
  },
  {
    name: 'migration-is-not-tried',
    description: 'A leader proposes an activation without a trial of its migration.',
    source: 'docs/reference/state-machines.md#versions',
    file: AGREEMENT,
    edits: [{ find: "hasPassed ? 'none' : versions.migrationTo(version, poll.plan)", plant: "'none'" }],
  },
  {
    name: 'commands-pass-the-trial',
    description: 'A leader appends commands between the trial of a migration and its activation.',
    source: 'docs/reference/state-machines.md#versions',
    file: AGREEMENT,
    edits: [{ find: '!versions.isSupported || this.#trial !== null', plant: '!versions.isSupported' }],
  },
  {
    name: 'timers-pass-the-trial',
    description: 'A leader lets timers fire between the trial of a migration and its activation.',
    source: 'docs/reference/state-machines.md#versions',
    file: 'src/node/time/time-keeper.js',
    edits: [{ find: 'if (this.#agreement.isTrying)', plant: 'if (false)' }],
  },
  {
    name: 'trial-before-the-log-is-applied',
    description: 'A trial begins while the leader has entries that it has not applied.',
    source: 'docs/reference/state-machines.md#versions',
    file: 'src/node/versions/migration-trial.js',
    edits: [{ find: 'appliedIndex < this.#pausedFrom', plant: 'false' }],
  },
  {
    name: 'followers-ignore-the-trial',
    description: 'The followers elect another leader while a trial blocks their own.',
    source: 'docs/reference/state-machines.md#versions',
    file: 'src/node/versions/trial-notices.js',
    edits: [{ find: 'this.#obey({ term, trial, waitMs }, from.id);', plant: '' }],
  },
  {
    name: 'short-trial-deposes-its-leader',
    description: 'A leader steps down after a trial that blocked it for less than a clock gap.',
    source: 'docs/reference/state-machines.md#versions',
    file: 'src/raft/time.js',
    edits: [{ find: 'state.expectsPauses', plant: 'false' }],
  },
  {
    name: 'failed-trial-is-repeated',
    description: 'Automatic activation keeps trying a migration that has failed.',
    source: 'docs/reference/state-machines.md#versions',
    file: AGREEMENT,
    edits: [{ find: 'this.#parts.versions.failedTrial = { version, message: error.message };', plant: '' }],
  },
  {
    name: 'dry-run-activates',
    description: 'A dry run appends the activation entry.',
    source: 'docs/reference/state-machines.md#versions',
    file: AGREEMENT,
    edits: [{ find: 'dryRuns.length > 0', plant: 'false' }],
  },
  {
    name: 'trial-keeps-its-writes',
    description: 'The Level adapter commits the changes of a trial with the next entry.',
    source: 'docs/reference/persistence.md#level',
    file: 'src/level/level-state-machine.js',
    edits: [{ find: 'new Map(store.uncommitted)', plant: 'store.uncommitted' }],
  },
  {
    name: 'refused-timer-stops-the-replica',
    description: 'A `CommandRefused` from `timers.fire` stops the replica.',
    source: 'docs/reference/state-machines.md#timers-and-events',
    file: TIMED_STATE,
    edits: [{ find: 'refusal === null || onRefused === undefined', plant: 'true' }],
  },
  {
    name: 'refused-timer-keeps-its-effects',
    description: 'The timers and events of a refused call take effect.',
    source: 'docs/reference/state-machines.md#timers-and-events',
    file: TIMED_STATE,
    edits: [{ find: '#onFailed = (error) => {', plant: '#onFailed = (error) => { this.#onSucceeded();' }],
  },
  {
    name: 'refused-timer-is-not-reported',
    description: 'A replica emits no event for a refused timer.',
    source: 'docs/reference/state-machines.md#timers-and-events',
    file: 'src/node/time/time-keeper.js',
    edits: [{ find: "this.#actions.emit('timer-refused', event)", plant: '' }],
  },
  {
    name: 'commands-share-a-seed',
    description: 'The commands that follow one stamp record all get its seed.',
    source: 'docs/reference/state-machines.md#stamps',
    file: 'src/node/time/stamp-table.js',
    edits: [{ find: 'seed: sha256Of(', plant: 'seed: ((_) => seed)(' }],
  },
];
