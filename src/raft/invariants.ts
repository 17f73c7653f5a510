import { firstPendingWriteIndex, isStalled } from './election/stall.ts';
import { sameMember } from './identity.ts';
import { backlogBytes } from './log/backlog.ts';
import { entryBytes, entryMemoryBytes } from './log/entry-size.ts';
import { firstCachedIndex, lastTerm, memoryBytesAfter, termAt } from './log/log.ts';
import { uncommittedBytes } from './log/proposals.ts';
import { isJoint, isVoter } from './membership/configuration.ts';
import { READ_WINDOW } from './reads/state.ts';
import type { SnapshotTransfer } from './replication/progress.ts';
import type { RaftState } from './state.ts';

/**
 * Checks the invariants that one replica's state must satisfy after every input. Returns one message per
 * violation, with the values involved, or an empty list if the state is valid. The cost does not grow with
 * the log. Invariants that span several replicas must be checked elsewhere, by code that sees the entire
 * cluster.
 */
export function checkInvariants(state: RaftState): string[] {
  const findings: string[] = [];
  // The values to report for a failed check are passed as three fixed parameters. A rest parameter would
  // allocate an array for each of about a hundred checks, nearly all of which pass.
  const check: Check = (condition, name, one, two, three) => {
    if (condition) return;
    const values = [one, two, three].filter((value) => value !== undefined);
    findings.push(`${state.self.id}: ${name} (${values.map(String).join(', ')})`);
  };
  checkCursors(state, check);
  checkSnapshots(state, check);
  checkDurable(state, check);
  checkLogEnds(state, check);
  checkRole(state, check);
  checkProgress(state, check);
  checkReads(state, check);
  checkTimeState(state, check);
  return findings;
}

/**
 * Like `checkInvariants`, but checks every cached log entry and every run of entries with the same term. The
 * cost is linear in the size of the log, so it is meant for tests.
 */
export function checkEntireLog(state: RaftState): string[] {
  const findings: string[] = [];
  const { log } = state;
  let bytes = log.bytesBefore;
  for (const [position, entry] of log.cache.entries()) {
    bytes += entryBytes(entry);
    const through = log.bytesThrough[position];
    if (through !== bytes)
      findings.push(
        `the log cache records a running total of ${through} bytes at entry ${entry.index}, but the entry sizes add up to ${bytes}`,
      );
    const index = firstCachedIndex(log) + position;
    if (entry.index !== index)
      findings.push(`the log cache holds entry ${entry.index} where entry ${index} should be`);
    const term = termAt(log, index);
    if (entry.term !== term)
      findings.push(
        `cached entry ${index} has term ${entry.term}, but the log records term ${term} for that index`,
      );
  }

  let previousTerm = log.floorTerm - 1;
  let previousIndex = log.floorIndex;
  for (const [position, run] of log.runs.entries()) {
    if (position === 0 && run.firstIndex !== log.floorIndex + 1) {
      findings.push(
        `the first term run begins at ${run.firstIndex}, but the compaction point is ${log.floorIndex}`,
      );
    }
    if (run.term <= previousTerm || run.firstIndex <= previousIndex || run.firstIndex > log.lastIndex) {
      findings.push(
        `the log's run of term ${run.term} from index ${run.firstIndex} is out of order or beyond the last index; it follows term ${previousTerm} from index ${previousIndex}`,
      );
    }
    ({ term: previousTerm, firstIndex: previousIndex } = run);
  }

  let uncommitted = 0;
  for (const entry of log.cache) {
    if (state.role !== 'leader' || entry.index <= state.commitIndex) continue;
    if (entry.index >= state.termStartIndex) uncommitted += entryMemoryBytes(entry);
  }
  if (uncommitted !== uncommittedBytes(state)) {
    findings.push(
      `uncommittedBytes is ${uncommittedBytes(state)}, but the uncommitted entries total ${uncommitted}`,
    );
  }
  return findings.map((finding) => `${state.self.id}: ${finding}`);
}

type Check = (condition: boolean, name: string, one?: unknown, two?: unknown, three?: unknown) => void;

function checkCursors(state: RaftState, check: Check): void {
  const { appliedIndex, applyingIndex, commitIndex, settledIndex, verifiedIndex, log } = state;
  check(appliedIndex <= applyingIndex, 'appliedIndex <= applyingIndex', appliedIndex, applyingIndex);
  check(applyingIndex <= commitIndex, 'applyingIndex <= commitIndex', applyingIndex, commitIndex);
  check(
    commitIndex <= log.lastIndex || commitIndex === appliedIndex,
    'commitIndex <= lastIndex, unless it was applied before the storage was reopened',
    commitIndex,
    log.lastIndex,
    appliedIndex,
  );
  check(settledIndex <= commitIndex, 'settledIndex <= commitIndex', settledIndex, commitIndex);
  check(settledIndex <= log.lastIndex, 'settledIndex <= lastIndex', settledIndex, log.lastIndex);
  check(log.floorIndex <= settledIndex, 'floorIndex <= settledIndex', log.floorIndex, settledIndex);
  check(verifiedIndex <= log.lastIndex, 'verifiedIndex <= lastIndex', verifiedIndex, log.lastIndex);
}

function checkSnapshots(state: RaftState, check: Check): void {
  const { log, snapshot, receiving, restoring, appliedIndex, applyingIndex } = state;
  const snapshotIndex = snapshot?.index ?? 0;
  check(log.floorIndex <= snapshotIndex, 'floorIndex <= snapshot.index', log.floorIndex, snapshotIndex);
  check(
    log.floorIndex <= (restoring?.index ?? appliedIndex),
    'unapplied entries are in the log or in the snapshot being restored',
    log.floorIndex,
    appliedIndex,
  );
  check(
    restoring === null || (restoring.index === applyingIndex && appliedIndex < applyingIndex),
    'during a restore, appliedIndex < applyingIndex = the snapshot index',
    restoring?.index,
    applyingIndex,
  );
  if (receiving !== null) {
    const { writtenOffset, handedOffset, complete, stored, waiting, snapshot: incoming } = receiving;
    check(writtenOffset <= handedOffset, 'writtenOffset <= handedOffset', writtenOffset, handedOffset);
    check(handedOffset <= incoming.size, 'handedOffset <= size', handedOffset, incoming.size);
    check(
      !complete || handedOffset === incoming.size,
      'a fully received snapshot has had all its bytes submitted to the storage',
      handedOffset,
      incoming.size,
    );
    check(
      !stored || complete,
      'an incoming snapshot is marked as stored only after it is fully received',
      stored,
      complete,
    );
    check(
      !complete || waiting.length === 0,
      'a fully received snapshot has no queued chunks',
      waiting.length,
    );
  }
}

function checkDurable(state: RaftState, check: Check): void {
  const { durable, hardState, log, writes } = state;
  check(durable.index <= log.lastIndex, 'durable.index <= lastIndex', durable.index, log.lastIndex);
  check(
    durable.hardState.term <= hardState.term,
    'durable term <= term',
    durable.hardState.term,
    hardState.term,
  );
  const vote = durable.hardState.votedFor;
  check(
    durable.hardState.term < hardState.term ||
      vote === null ||
      (hardState.votedFor !== null && sameMember(vote, hardState.votedFor)),
    'a durable vote in the current term equals votedFor',
    vote?.id,
    hardState.votedFor?.id,
  );
  let sequence = 0;
  let end = durable.index;
  for (const write of writes) {
    check(
      write.writeId.sequence > sequence,
      'pending storage writes are in order',
      sequence,
      write.writeId.sequence,
    );
    check(
      write.endIndex >= end,
      'a later pending write does not end at an earlier log index',
      end,
      write.endIndex,
    );
    ({ endIndex: end } = write);
    ({ sequence } = write.writeId);
  }
  check(end <= log.lastIndex, 'pending storage writes end within the log', end, log.lastIndex);
  check(
    state.persistedBytes <= state.issuedBytes &&
      state.issuedBytes === (writes.at(-1)?.issuedBytes ?? state.persistedBytes),
    'all bytes submitted to the storage are in a pending write or durable',
    state.persistedBytes,
    state.issuedBytes,
  );
  const first = firstCachedIndex(log);
  check(
    log.bytesThrough.length === log.cache.length,
    'the size of every cached entry is known',
    log.bytesThrough.length,
    log.cache.length,
  );
  const undurable = durable.index + 1 < first ? 0 : memoryBytesAfter(log, durable.index);
  check(
    undurable <= backlogBytes(state),
    'entries that are not durable count towards the write backlog',
    undurable,
    backlogBytes(state),
  );
  check(
    state.unissued?.appendFrom != null || end === log.lastIndex,
    'every entry is durable, being written or queued for the next write',
    end,
    log.lastIndex,
  );
}

function checkLogEnds(state: RaftState, check: Check): void {
  const { log, durable, hardState, configurations } = state;
  const first = firstCachedIndex(log);
  check(log.floorIndex <= log.lastIndex, 'floorIndex <= lastIndex', log.floorIndex, log.lastIndex);
  check(first > log.floorIndex, 'compacted entries are not cached', first, log.floorIndex);
  check(first <= durable.index + 1, 'entries that are not durable are cached', first, durable.index);
  check(lastTerm(log) <= hardState.term, 'last log term <= term', lastTerm(log), hardState.term);
  const lastCached = log.cache[log.cache.length - 1];
  check(
    lastCached === undefined || lastCached.index === log.lastIndex,
    'the cache ends at the last log entry',
    lastCached?.index,
    log.lastIndex,
  );
  const latest = configurations[configurations.length - 1]?.index ?? -1;
  check(
    latest >= 0 && latest <= log.lastIndex,
    'the current configuration is in the log',
    latest,
    log.lastIndex,
  );
}

function checkRole(state: RaftState, check: Check): void {
  const { role, self, hardState, durable, leader, timers, votes } = state;
  const leads = role === 'leader';
  check(leads || state.progress.length === 0, 'only a leader tracks peer progress', state.progress.length);
  check(leads || timers.heartbeat === null, 'only a leader sends heartbeats', timers.heartbeat);
  check(leads || timers.quorum === null, 'only a leader checks its quorum', timers.quorum);
  check(
    timers.failover === null || (leader === null && role !== 'candidate' && state.failoverTurnAt !== null),
    'a fast failover ends when a leader is known or a new term begins',
    timers.failover,
  );
  check(
    leader === null || (state.voteWait.terms === 0 && state.voteWait.extraMs === 0),
    'a replica that knows a leader has the ordinary election timeout',
    state.voteWait.extraMs,
  );
  check(!leads || timers.election === null, 'a leader has no election timer', timers.election);
  check(
    !leads || (leader !== null && sameMember(leader, self)),
    'a leader records itself as the leader',
    leader?.id,
  );
  check(
    !(leads || role === 'candidate') || (hardState.votedFor !== null && sameMember(hardState.votedFor, self)),
    'a candidate or leader has voted for itself',
    hardState.votedFor?.id,
  );
  check(
    hardState.missing === undefined || role === 'follower',
    'a replica that lost possibly acknowledged entries is a follower',
    role,
  );
  check(
    !state.repairing || hardState.missing !== undefined,
    'a log whose lost entries are being fetched from peers has the loss recorded in the hard state',
    state.repairing,
  );
  check(
    !leads || durable.hardState.term === hardState.term,
    "a leader's term is durable",
    durable.hardState.term,
    hardState.term,
  );
  check(
    !leads ||
      state.termStartIndex <= state.log.floorIndex ||
      termAt(state.log, state.termStartIndex) === hardState.term,
    "the entry at a leader's termStartIndex has its term",
    state.termStartIndex,
  );
  const latest = state.configurations.at(-1);
  const isSettled =
    latest !== undefined && latest.index <= state.commitIndex && !isJoint(latest.configuration);
  check(
    !leads || !isSettled || state.commitIndex < state.termStartIndex || isVoter(latest.configuration, self),
    'a leader is a voter in the configuration that it committed',
    latest?.configuration.id,
  );
  check(
    leads || (state.leadershipTransfer === null && timers.leadershipTransfer === null),
    'only a leader transfers leadership',
    role,
  );
  check(
    (state.leadershipTransfer === null) === (timers.leadershipTransfer === null),
    'a leadership transfer has a timeout',
    timers.leadershipTransfer,
  );
  check(
    !state.leadershipTransfer?.sent || state.leaseForfeited,
    'sending TimeoutNow forfeits the lease',
    state.leaseForfeited,
  );
  check(
    leads || timers.stall === null,
    'only a leader has the timer that transfers leadership after a stall',
    timers.stall,
  );
  const owed = firstPendingWriteIndex(state);
  check(
    !leads || owed === null || owed >= state.termStartIndex,
    "a leader's pending writes contain only entries of its term",
    owed,
  );
  check(!leads || state.asked === null, 'a leader has no ReadIndex request in flight', state.asked?.askedAt);
  check(
    leads || !state.leaseForfeited,
    'only a leader can have given up its lease by sending TimeoutNow',
    role,
  );
  check(
    role === 'candidate' || !state.campaignsByTransfer,
    'only a candidate campaigns by leadership transfer',
    role,
  );
  check(
    leads === (state.leadingSince !== null),
    'leadingSince is set on leaders and only on leaders',
    state.leadingSince,
  );
  check(
    state.leadershipTransfer === null || !sameMember(state.leadershipTransfer.to, self),
    'a leader does not transfer leadership to itself',
    state.leadershipTransfer?.to.id,
  );
  check(
    role === 'candidate' || role === 'pre-candidate' || votes.length === 0,
    'votes are recorded only during a campaign',
    votes.length,
  );
}

function checkReads(state: RaftState, check: Check): void {
  const { role, self, lastRound, lastSequence, asked } = state;
  const leads = role === 'leader';
  let sequence = 0;
  const requesters: string[] = [];
  for (const { asker, round, readId } of state.reads) {
    check(leads || asker === null, 'only a leader holds read requests from other replicas', asker?.id);
    check(
      leads === (round !== null),
      'a pending read has a heartbeat round on leaders and only on leaders',
      round,
    );
    check((round ?? 0) <= lastRound + 1, "a pending read's round <= lastRound + 1", round, lastRound);
    if (asker === null) {
      check(
        readId.boot === self.boot,
        'pending local reads were requested since the last restart',
        readId.boot,
        self.boot,
      );
      check(readId.sequence > sequence, 'pending local reads are ordered by id', sequence, readId.sequence);
      ({ sequence } = readId);
    } else {
      const name = `${asker.id} ${asker.incarnation}`;
      check(
        !sameMember(asker, self) && requesters.filter((one) => one === name).length < READ_WINDOW,
        'the pending ReadIndex requests of each peer fit in the window',
        asker.id,
      );
      requesters.push(name);
    }
  }
  check(sequence <= lastSequence, 'pending reads have ids that were already issued', sequence, lastSequence);
  check(
    (asked?.readId.sequence ?? 0) <= lastSequence,
    'the ReadIndex request in flight has an id that was already issued',
    asked?.readId.sequence,
  );
}

/**
 * Checks the invariants of the state that depends on clock readings, such as leases, the send times of
 * heartbeat rounds, and the timestamps that bound the staleness of reads.
 */
function checkTimeState(state: RaftState, check: Check): void {
  const { now, freshness, rounds, lastRound, options, stall } = state;
  const { proven, applying, anomalyAt } = freshness;
  check((anomalyAt ?? now) <= now, 'the last clock anomaly is not in the future', anomalyAt, now);
  for (const fresh of [proven, applying]) {
    if (fresh === null) continue;
    check(fresh.at <= now, 'the timestamp that bounds read staleness is not in the future', fresh.at, now);
    check(
      anomalyAt === null || fresh.at > anomalyAt,
      'the timestamp that bounds read staleness is later than the last clock anomaly',
      fresh.at,
      anomalyAt,
    );
  }
  const { appliedIndex } = state;
  check(
    (proven?.index ?? 0) <= appliedIndex,
    'the log index that the current staleness bound depends on is applied',
    proven?.index,
    appliedIndex,
  );
  check(
    applying === null || applying.index > appliedIndex,
    'the log index that the pending staleness bound waits for is not applied yet',
    applying?.index,
  );

  const first = rounds[0]?.round ?? lastRound + 1;
  check(
    first + rounds.length - 1 === lastRound,
    'heartbeat rounds are consecutive up to lastRound',
    first,
    lastRound,
  );
  const sentAt = rounds.at(-1)?.sentAt ?? now;
  check(sentAt <= now, 'no heartbeat round was sent in the future', sentAt, now);
  check(
    (state.quorumConfirmedAt ?? now) <= now,
    'quorumConfirmedAt is not in the future',
    state.quorumConfirmedAt,
  );
  for (const { member, answeredRound, stamped, provenFreshness, promisedUntil, boot } of state.progress) {
    const name = member.id;
    check(
      answeredRound <= lastRound,
      'a peer has acknowledged only heartbeat rounds that were sent',
      name,
      answeredRound,
      lastRound,
    );
    check(
      (stamped?.round ?? 0) <= lastRound + 1,
      "a peer's heartbeat timestamp waits to be confirmed by a round <= lastRound + 1",
      name,
      lastRound,
    );
    check(
      stamped === null || stamped.boot === boot,
      "a peer's unconfirmed heartbeat timestamp was sent since its last restart",
      name,
      stamped?.boot,
      boot,
    );
    check(
      provenFreshness === null || provenFreshness.boot === boot,
      "a peer's confirmed heartbeat timestamp was sent since its last restart",
      name,
      provenFreshness?.boot,
      boot,
    );
    check(
      promisedUntil === null || options.clockDriftMaxRatio !== null,
      "peers' promises not to vote are tracked only if leases are enabled (clockDriftMaxRatio)",
      name,
      promisedUntil,
    );
  }
  check(
    state.headStartMs >= 0 && state.headStartMs <= options.electionTimeoutMaxMs,
    '0 <= headStartMs <= electionTimeoutMaxMs',
    state.headStartMs,
  );
  check(
    isStalled(state) || (!stall.told && state.timers.stall === null),
    'a replica that is not stalled has no stall timer, and no record of having reported a stall',
    stall.told,
  );
}

function checkProgress(state: RaftState, check: Check): void {
  const { log } = state;
  for (const progress of state.progress) {
    const { matchIndex, nextIndex, inflight, transfer, mode } = progress;
    const name = progress.member.id;
    check(matchIndex < nextIndex, 'matchIndex < nextIndex', name, matchIndex, nextIndex);
    check(nextIndex <= log.lastIndex + 1, 'nextIndex <= lastIndex + 1', name, nextIndex, log.lastIndex);
    check(
      mode === 'replicate' || inflight.length === 0,
      'only replicate mode has appends in flight',
      name,
      inflight.length,
    );
    check(
      (mode === 'snapshot') === (transfer !== null),
      'a snapshot transfer exists in snapshot mode and only there',
      name,
      mode,
    );
    if (transfer !== null) checkTransfer(name, transfer, check);
    let bytes = 0;
    let lastIndex = matchIndex;
    for (const sent of inflight) {
      check(sent.lastIndex > lastIndex, 'in-flight appends are in order', name, lastIndex, sent.lastIndex);
      ({ lastIndex } = sent);
      bytes += sent.bytes;
    }
    check(lastIndex < nextIndex, 'in-flight appends end before nextIndex', name, lastIndex, nextIndex);
    check(
      mode !== 'replicate' || lastIndex === nextIndex - 1,
      'in-flight appends cover every entry that was sent and is not durable',
      name,
      lastIndex,
      nextIndex,
    );
    check(
      bytes === progress.inflightBytes,
      'inflightBytes is the total of the in-flight appends',
      name,
      progress.inflightBytes,
      bytes,
    );
  }
}

function checkTransfer(name: string, transfer: SnapshotTransfer, check: Check): void {
  const { acknowledgedOffset, nextOffset, snapshot, inflight, loading } = transfer;
  const acknowledged = acknowledgedOffset ?? 0;
  check(acknowledged <= nextOffset, 'acknowledgedOffset <= nextOffset', name, acknowledged, nextOffset);
  check(nextOffset <= snapshot.size, 'nextOffset <= size', name, nextOffset, snapshot.size);
  let end = acknowledged;
  for (const { endOffset } of inflight) {
    check(endOffset > end, 'in-flight chunks are in order', name, end, endOffset);
    end = endOffset;
  }
  check(end <= nextOffset, 'in-flight chunks end at or before nextOffset', name, end, nextOffset);
  check(
    loading === null || loading.offset === nextOffset,
    'the chunk being loaded starts at nextOffset',
    name,
    loading?.offset,
    nextOffset,
  );
}
