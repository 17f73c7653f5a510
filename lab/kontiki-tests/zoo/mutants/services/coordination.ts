import type { Mutant } from '../../mutant.ts';

/** Bugs in timers, subscriptions and `kontiki/coordination`. Only `workload.coordination` reaches them. */
export const coordinationMutants: readonly Mutant[] = [
  {
    name: 'election-renews-leases',
    description: 'Each new leader extends every lease by a second.',
    source: 'etcd #9888',
    file: 'src/node/time/timed-state.js',
    edits: [
      {
        find: 'const before = this.timers.cluster;',
        plant:
          "const before = this.timers.cluster; if (settings !== null) for (const [key, row] of [...this.timers.freeze()]) if (key !== 'clock') { const bytes = Buffer.from(row); this.timers.set(bytes.toString('utf8', 8), bytes.readDoubleLE(0) - this.timers.timeMs + 1000); }",
      },
    ],
  },
  {
    name: 'election-loses-lease-time',
    description: 'A new leader does not count the time since the last time record.',
    source: 'etcd #17132',
    file: 'src/node/time/time-keeper.js',
    edits: [
      {
        find: 'const elapsedMs = Math.floor(',
        plant: 'if (isFirst) this.#countsFrom = now; const elapsedMs = Math.floor(',
      },
    ],
  },
  {
    name: 'former-leader-expires-leases',
    description:
      'A former leader that is elected again counts the time that other leaders have recorded since.',
    source: 'etcd #15247',
    file: 'src/node/time/time-keeper.js',
    edits: [{ find: 'if (!isUnaffected)', plant: 'if (!isUnaffected && this.#recordTerm === 0)' }],
  },
  {
    name: 'lease-starts-at-an-old-time',
    description: 'A command gets no time record, so its lease starts at the time of an earlier one.',
    source: 'a common mistake',
    file: 'src/node/time/time-keeper.js',
    edits: [{ find: 'elapsedMs >= TIME_STEP_MS || ', plant: '' }],
  },
  {
    name: 'renewal-needs-no-quorum',
    description: 'A holder trusts a renewal that a stalled leader has not committed.',
    source: 'etcd #15247',
    file: 'src/common/leases/lease-keeper.js',
    edits: [
      {
        find: 'const sent = new Stopwatch(this.connection.clock);',
        plant:
          'const sent = new Stopwatch(this.connection.clock); for (const lease of leases) lease.onRenewed(sent);',
      },
    ],
  },
  {
    name: 'lease-loss-reported-late',
    description: 'A disconnected holder gives up its lease only after twice its time to live.',
    source: 'microsoft/etcd3',
    file: 'src/common/leases/lease-keeper.js',
    edits: [{ find: '(1 - clockDriftMaxRatio) / (1 + clockDriftMaxRatio)', plant: '2' }],
  },
  {
    name: 'lease-without-drift-margin',
    description: 'A holder trusts its lease for the whole time to live, although its clock may be slow.',
    source: 'a common mistake',
    file: 'src/common/leases/lease-keeper.js',
    edits: [{ find: '(1 - clockDriftMaxRatio) / (1 + clockDriftMaxRatio)', plant: '1' }],
  },
  {
    name: 'lock-on-an-expired-lease',
    description: 'A lock is granted to a request whose lease has expired.',
    source: 'etcd #9921',
    file: 'src/coordination/machine/coordination-machine.js',
    edits: [{ find: 'leases.require(leaseId, meta)', plant: 'leases.get(leaseId) ?? { epoch: 0 }' }],
  },
  {
    name: 'late-grant-starts-the-callback',
    description: 'A callback starts on a grant that arrived after the deadline of its lease.',
    source: 'etcd #9921',
    file: 'src/coordination/lock-runner.js',
    edits: [{ find: 'lease.throwIfLost();\n            signal?.throwIfAborted();', plant: '' }],
  },
  {
    name: 'expired-waiter-keeps-waiting',
    description: 'A request keeps waiting for its lock after its lease has ended.',
    source: 'etcd #19597',
    file: 'src/coordination/lock-runner.js',
    edits: [
      { find: 'unlessAborted(ticket.granted, held.signal)', plant: 'unlessAborted(ticket.granted, signal)' },
    ],
  },
  {
    name: 'holder-is-not-told',
    description: "A holder's signal does not abort when its lease is lost.",
    source: 'etcd #6127',
    file: 'src/coordination/lock-runner.js',
    edits: [{ find: 'signal: held.signal,', plant: 'signal: signal ?? new AbortController().signal,' }],
  },
  {
    name: 'withdrawn-request-keeps-its-lock',
    description:
      'A request that is aborted before its answer arrives does not release a grant that raced it.',
    source: 'a common mistake',
    file: 'src/coordination/lock-session.js',
    edits: [{ find: 'if (mayExist)', plant: 'if (mayExist && isAnswered)' }],
  },
  {
    name: 'lost-event-blocks-a-waiter',
    description: 'A waiter misses a grant that preceded its subscription, and waits for ever.',
    source: 'Copycat #255',
    file: 'src/coordination/lock-session.js',
    edits: [{ find: 'this.#deliver(grants);', plant: '' }],
  },
  {
    name: 'token-is-reused',
    description: "A waiter is granted its lock with the previous holder's token.",
    source: 'a common mistake',
    file: 'src/coordination/machine/lock-table.js',
    edits: [{ find: 'request.token = ++this.lastToken;', plant: 'request.token = this.lastToken;' }],
  },
  {
    name: 'fence-accepts-an-old-token',
    description: 'A transaction accepts any token while the lock has a holder.',
    source: 'Jepsen on etcd 3.4.3',
    file: 'src/coordination/machine/lock-table.js',
    edits: [{ find: 'this.#byToken.get(token)?.lock.name === name', plant: 'this.#locks.has(name)' }],
  },
  {
    name: 'progress-overtakes-events',
    description:
      'A watch that is behind receives a progress notice first, and loses the earlier events if it reconnects.',
    source: 'etcd #15220',
    file: 'src/node/events/subscriber.js',
    edits: [
      {
        find: 'this.#isBehind ? this.#cursor : ',
        plant: '',
      },
    ],
  },
  {
    name: 'future-watch-gets-old-events',
    description: 'A watch from a future revision receives the revisions before it.',
    source: 'etcd #20221',
    file: 'src/coordination/watches/watch.js',
    edits: [
      {
        find: 'cursorOf(this.#pin, after)',
        plant: "Math.min(after, (await this.#connection.read(['revision'], options))[0])",
      },
    ],
  },
  {
    name: 'starved-watch-loses-an-event',
    description: 'A watch that has run out of credit loses the first event that it cannot receive.',
    source: 'etcd #17529',
    file: 'src/node/events/subscriber.js',
    edits: [{ find: 'this.fallBehind(previous);', plant: 'this.fallBehind(event.sequence);' }],
  },
  {
    name: 'compaction-loses-an-event',
    description: 'A watch that needs the last discarded event continues without it.',
    source: 'etcd #18089',
    file: 'src/node/events/event-history.js',
    edits: [
      {
        find: 'this.#compactedSequence = oldest.sequence;',
        plant: 'this.#compactedSequence = oldest.sequence - 1;',
      },
    ],
  },
  {
    name: 'watch-loses-deletions',
    description: 'A watch of a range receives no revision that only deletes keys.',
    source: 'etcd #19179',
    file: 'src/coordination/machine/key-store.js',
    edits: [{ find: 'keys: changes.map(', plant: 'keys: changes.filter(({ after }) => after).map(' }],
  },
  {
    name: 'snapshot-skips-events',
    description: 'A watch continues after the events that its replica received in a snapshot.',
    source: 'a common mistake',
    file: 'src/node/events/stream-feed.js',
    edits: [{ find: 'subscriber.fallBehind(this.#offered);', plant: ';' }],
  },
  {
    name: 'catch-up-skips-an-event',
    description: 'A watch that catches up together with others loses the event at its cursor plus one.',
    source: 'a common mistake',
    file: 'src/node/events/catch-up.js',
    edits: [{ find: 'Math.min(lowest, cursor)', plant: 'Math.min(lowest, cursor + 1)' }],
  },
  {
    name: 'listed-change-is-repeated',
    description: 'A watch delivers a change again that its initial listing already has.',
    source: 'a common mistake',
    file: 'src/coordination/watches/watch.js',
    edits: [{ find: 'this.#listedRevision = this.#listing.revision', plant: 'this.#listing.revision' }],
  },
  {
    name: 'mirror-keeps-deleted-keys',
    description: 'A mirror that loads its keys again adds them to its former contents.',
    source: 'a common mistake',
    file: 'src/coordination/watches/mirror.js',
    edits: [{ find: 'const pairs = sortedMap();', plant: 'const pairs = this.#pairs.clone();' }],
  },
  {
    name: 'mirror-trusts-any-probe',
    description:
      'A mirror counts as current whenever the cluster answers a read, even if its watch is behind.',
    source: 'a common mistake',
    file: 'src/coordination/watches/mirror.js',
    edits: [{ find: ' && sequence <= reached', plant: '' }],
  },
  {
    name: 'mirror-stops-after-compaction',
    description: 'A mirror whose watch has fallen behind the history never loads its keys again.',
    source: 'a common mistake',
    file: 'src/coordination/watches/mirror.js',
    edits: [{ find: 'this.revision === 0 && !mayPass', plant: 'this.revision > 0' }],
  },
  {
    name: 'update-overwrites-a-conflict',
    description: 'An update writes its value although the key has changed since it was read.',
    source: 'a common mistake',
    file: 'src/coordination/key-value.js',
    edits: [{ find: 'modRevision: entry?.modRevision ?? 0 }', plant: "version: 1e9, operator: '<' }" }],
  },
  {
    name: 'batch-mixes-up-revisions',
    description: 'The puts of a batch receive the results in reverse order.',
    source: 'a common mistake',
    file: 'src/coordination/put-batcher.js',
    edits: [{ find: 'results[at]', plant: 'results.at(-1 - at)' }],
  },
  {
    name: 'postponed-work-is-forgotten',
    description: 'An entry that has used up its budget sets no timer for the remaining removals and grants.',
    source: 'a common mistake',
    file: 'src/coordination/machine/work.js',
    edits: [{ find: 'meta.timers.set(timer, 1);', plant: '' }],
  },
  {
    name: 'restore-rewinds-revisions',
    description: 'A restored cluster issues revisions and tokens that the former one had issued.',
    source: 'etcd #16028',
    file: 'src/coordination/machine/coordination-machine.js',
    edits: [{ find: 'this.#jump(settings.restoreJump);', plant: '' }],
  },
  {
    name: 'lease-outlives-its-cluster',
    description: "A client that follows a new cluster renews the lease that has its own lease's id there.",
    source: 'release 0.2.0 of Kontiki',
    file: 'src/common/leases/held-lease.js',
    edits: [{ find: 'this.clusterId = clusterId;', plant: 'this.clusterId = null;' }],
  },
  {
    name: 'revision-outlives-its-cluster',
    description: 'A new cluster accepts a write whose condition names a revision or token of the former one.',
    source: 'release 0.2.0 of Kontiki',
    file: 'src/coordination/connection.js',
    edits: [{ find: 'this.grants.of(identifier) ?? this.origins.of(identifier) ?? ', plant: '' }],
  },
  {
    name: 'renewal-waits-behind-bulk-work',
    description: 'A replica treats the renewal of a lease like any other command, and refuses it under load.',
    source: 'release 0.2.0 of Kontiki',
    file: 'src/node/proposals/proposal-queue.js',
    edits: [
      { find: "const isHighPriority = options.priority === 'high';", plant: 'const isHighPriority = false;' },
      { find: 'PRIORITY_RESERVE.requests', plant: '0' },
    ],
  },
  {
    name: 'job-follows-its-own-clock',
    description: 'An instance runs a job by its own date, without the votes of the others.',
    source: 'a common mistake',
    file: 'src/coordination/jobs/job-clock.js',
    edits: [
      {
        find: 'const { wall: time } = voters[middle];',
        plant: 'const time = Math.floor(this.#clock.wall());',
      },
      { find: 'wasConfirmed && isLeap && !mayLeap', plant: 'false' },
    ],
  },
  {
    name: 'job-follows-a-lone-clock',
    description: 'An instance that is alone for a moment moves a job to its own date.',
    source: 'a common mistake',
    file: 'src/coordination/jobs/job-clock.js',
    edits: [{ find: 'wasConfirmed && isLeap && !mayLeap', plant: 'false' }],
  },
  {
    name: 'job-forgets-a-crashed-run',
    description: 'An occurrence counts as done once it has been claimed.',
    source: 'a common mistake',
    file: 'src/coordination/jobs/job-runner.js',
    edits: [
      {
        find: 'const claim = record.current ?? record.manual;',
        plant:
          'if (record.current?.failures === 0) return { ...record, current: null }; const claim = record.current ?? record.manual;',
      },
    ],
  },
  {
    name: 'job-is-done-when-aborted',
    description: 'A handler that returns because its signal aborted completes its occurrence.',
    source: 'a common mistake',
    file: 'src/coordination/jobs/job-handler.js',
    edits: [{ find: 'hasSignal && lock.signal.aborted', plant: 'false' }],
  },
  {
    name: 'job-skips-silently',
    description: 'Occurrences that are too late to run are not reported.',
    source: 'a common mistake',
    file: 'src/coordination/jobs/job-record.js',
    edits: [
      { find: "skip('missed', dropped, start, oldest - 1)", plant: "skip('missed', [], start, start)" },
    ],
  },
  {
    name: 'job-retries-for-ever',
    description: 'The failures of an occurrence are not counted.',
    source: 'a common mistake',
    file: 'src/coordination/jobs/job-runner.js',
    edits: [{ find: 'claim.failures < retriesMax', plant: 'true' }],
  },
  {
    name: 'job-is-done-when-timed-out',
    description: 'A handler that returns because it has timed out completes its occurrence.',
    source: 'a common mistake',
    file: 'src/coordination/jobs/job-handler.js',
    edits: [{ find: 'timeout !== null', plant: 'false' }],
  },
  {
    name: 'job-keeps-a-served-request',
    description: 'The request for a manual run stays in the store, and is served again.',
    source: 'a common mistake',
    file: 'src/coordination/jobs/job-runner.js',
    edits: [{ find: 'record.manual?.request === request', plant: 'false' }],
  },
  {
    name: 'job-answers-with-an-earlier-run',
    description: 'A request for a manual run is answered with the outcome of the previous one.',
    source: 'a common mistake',
    file: 'src/coordination/jobs/job-requests.js',
    edits: [{ find: '(lastManual.request ?? 0) >= request', plant: 'true' }],
  },
  {
    name: 'job-loses-its-turn',
    description: 'A step that ends frees its turn, but does not wake the job that waits for it.',
    source: 'a common mistake',
    file: 'src/coordination/jobs/job-pacer.js',
    edits: [{ find: 'next === undefined', plant: 'true' }],
  },
  {
    name: 'large-event-loses-a-change',
    description: 'A watch misses the first of its changes in an event that is large enough to be indexed.',
    source: 'a common mistake',
    file: 'src/coordination/watches/key-events.js',
    edits: [
      { find: 'index.slice(firstFrom(sortKey(from)),', plant: 'index.slice(firstFrom(sortKey(from)) + 1,' },
    ],
  },
  {
    name: 'snapshot-without-room-reopens-the-storage',
    description:
      'A snapshot of the keys that does not fit counts as a failure of the storage, and is repeated at once.',
    source: 'Kontiki 0.12.0',
    file: 'src/node/snapshots/snapshot-taker.js',
    edits: [{ find: '(isDiskFull(error) ?', plant: '(this.guard && isDiskFull(error) ?' }],
  },
  {
    name: 'shared-request-overtakes',
    description: 'A shared request joins the holders although an exclusive one is waiting.',
    source: 'docs/reference/coordination.md',
    file: 'src/coordination/machine/lock-table.js',
    edits: [{ find: 'isShared && lock.firstWaiting === null &&', plant: 'isShared &&' }],
  },
  {
    name: 'less-than-includes-equal',
    description: 'The comparison `<` of a transaction also holds for equal operands.',
    source: 'a common mistake',
    file: 'src/coordination/machine/transaction.js',
    edits: [{ find: 'order < 0 :', plant: 'order <= 0 :' }],
  },
];
