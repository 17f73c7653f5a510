import { firstOwed, isStalled } from './election/stall.ts';
import { sameMember } from './identity.ts';
import { backlogBytes } from './log/backlog.ts';
import { entryBytes, heldBytes } from './log/entry-size.ts';
import { firstCachedIndex, heldAfter, lastTerm, termAt } from './log/log.ts';
import { uncommittedBytes } from './log/proposals.ts';
import { isJoint, isVoter } from './membership/configuration.ts';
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
  // A rest parameter would allocate an array for each of about a hundred checks, nearly all of which pass.
  const holds: Holds = (fact, name, one, two, three) => {
    if (fact) return;
    const values = [one, two, three].filter((value) => value !== undefined);
    findings.push(`${state.self.id}: ${name} (${values.map(String).join(', ')})`);
  };
  checkCursors(state, holds);
  checkSnapshots(state, holds);
  checkDurable(state, holds);
  checkLogEnds(state, holds);
  checkRole(state, holds);
  checkProgress(state, holds);
  checkReads(state, holds);
  checkClockFacts(state, holds);
  return findings;
}

/**
 * Like `checkInvariants`, but checks every cached entry and term run. The cost is linear, so it is meant for
 * tests.
 */
export function checkWholeLog(state: RaftState): string[] {
  const findings: string[] = [];
  const { log } = state;
  let bytes = log.bytesBefore;
  for (const [position, entry] of log.cache.entries()) {
    bytes += entryBytes(entry);
    const through = log.bytesThrough[position];
    if (through !== bytes) findings.push(`bytesThrough is ${through}, but the cached entries total ${bytes}`);
    const index = firstCachedIndex(log) + position;
    if (entry.index !== index)
      findings.push(`cached entry ${entry.index} is at the position of index ${index}`);
    const term = termAt(log, index);
    if (entry.term !== term)
      findings.push(`cached entry ${index} has term ${entry.term}, but the term runs give ${term}`);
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
      findings.push(`run ${run.term}@${run.firstIndex} follows ${previousTerm}@${previousIndex}`);
    }
    ({ term: previousTerm, firstIndex: previousIndex } = run);
  }

  let uncommitted = 0;
  for (const entry of log.cache) {
    if (state.role !== 'leader' || entry.index <= state.commitIndex) continue;
    if (entry.index >= state.termStartIndex) uncommitted += heldBytes(entry);
  }
  if (uncommitted !== uncommittedBytes(state)) {
    findings.push(
      `uncommittedBytes is ${uncommittedBytes(state)}, but the uncommitted entries total ${uncommitted}`,
    );
  }
  return findings.map((finding) => `${state.self.id}: ${finding}`);
}

type Holds = (fact: boolean, name: string, one?: unknown, two?: unknown, three?: unknown) => void;

function checkCursors(state: RaftState, holds: Holds): void {
  const { appliedIndex, applyingIndex, commitIndex, settledIndex, verifiedIndex, log } = state;
  holds(appliedIndex <= applyingIndex, 'appliedIndex <= applyingIndex', appliedIndex, applyingIndex);
  holds(applyingIndex <= commitIndex, 'applyingIndex <= commitIndex', applyingIndex, commitIndex);
  holds(
    commitIndex <= log.lastIndex || commitIndex === appliedIndex,
    'commitIndex <= lastIndex, unless it was applied before the storage was reopened',
    commitIndex,
    log.lastIndex,
    appliedIndex,
  );
  holds(settledIndex <= commitIndex, 'settledIndex <= commitIndex', settledIndex, commitIndex);
  holds(settledIndex <= log.lastIndex, 'settledIndex <= lastIndex', settledIndex, log.lastIndex);
  holds(log.floorIndex <= settledIndex, 'floorIndex <= settledIndex', log.floorIndex, settledIndex);
  holds(verifiedIndex <= log.lastIndex, 'verifiedIndex <= lastIndex', verifiedIndex, log.lastIndex);
}

function checkSnapshots(state: RaftState, holds: Holds): void {
  const { log, snapshot, receiving, restoring, appliedIndex, applyingIndex } = state;
  const snapshotIndex = snapshot?.index ?? 0;
  holds(log.floorIndex <= snapshotIndex, 'floorIndex <= snapshot.index', log.floorIndex, snapshotIndex);
  holds(
    log.floorIndex <= (restoring?.index ?? appliedIndex),
    'unapplied entries are in the log or in the snapshot being restored',
    log.floorIndex,
    appliedIndex,
  );
  holds(
    restoring === null || (restoring.index === applyingIndex && appliedIndex < applyingIndex),
    'during a restore, appliedIndex < applyingIndex = the snapshot index',
    restoring?.index,
    applyingIndex,
  );
  if (receiving !== null) {
    const { writtenOffset, handedOffset, complete, stored, waiting, snapshot: coming } = receiving;
    holds(writtenOffset <= handedOffset, 'writtenOffset <= submittedOffset', writtenOffset, handedOffset);
    holds(handedOffset <= coming.size, 'submittedOffset <= size', handedOffset, coming.size);
    holds(
      !complete || handedOffset === coming.size,
      'a complete snapshot has had all its bytes submitted',
      handedOffset,
      coming.size,
    );
    holds(!stored || complete, 'a stored snapshot is complete', stored, complete);
    holds(!complete || waiting.length === 0, 'a complete snapshot has no queued chunks', waiting.length);
  }
}

function checkDurable(state: RaftState, holds: Holds): void {
  const { durable, hardState, log, writes } = state;
  holds(durable.index <= log.lastIndex, 'durable.index <= lastIndex', durable.index, log.lastIndex);
  holds(
    durable.hardState.term <= hardState.term,
    'durable term <= term',
    durable.hardState.term,
    hardState.term,
  );
  const vote = durable.hardState.votedFor;
  holds(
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
    holds(write.writeId.sequence > sequence, 'writes are in order', sequence, write.writeId.sequence);
    holds(write.endIndex >= end, 'a later write does not end earlier', end, write.endIndex);
    ({ endIndex: end } = write);
    ({ sequence } = write.writeId);
  }
  holds(end <= log.lastIndex, 'writes end within the log', end, log.lastIndex);
  holds(
    state.persistedBytes <= state.issuedBytes &&
      state.issuedBytes === (writes.at(-1)?.issuedBytes ?? state.persistedBytes),
    'all issued bytes are in a pending write or durable',
    state.persistedBytes,
    state.issuedBytes,
  );
  const first = firstCachedIndex(log);
  holds(
    log.bytesThrough.length === log.cache.length,
    'the size of every cached entry is known',
    log.bytesThrough.length,
    log.cache.length,
  );
  const undurable = durable.index + 1 < first ? 0 : heldAfter(log, durable.index);
  holds(
    undurable <= backlogBytes(state),
    'entries that are not durable count towards the write backlog',
    undurable,
    backlogBytes(state),
  );
  holds(
    state.unissued?.appendFrom != null || end === log.lastIndex,
    'every entry is durable, being written or queued for the next write',
    end,
    log.lastIndex,
  );
}

function checkLogEnds(state: RaftState, holds: Holds): void {
  const { log, durable, hardState, configurations } = state;
  const first = firstCachedIndex(log);
  holds(log.floorIndex <= log.lastIndex, 'floorIndex <= lastIndex', log.floorIndex, log.lastIndex);
  holds(first <= durable.index + 1, 'entries that are not durable are cached', first, durable.index);
  holds(lastTerm(log) <= hardState.term, 'last log term <= term', lastTerm(log), hardState.term);
  const lastCached = log.cache[log.cache.length - 1];
  holds(
    lastCached === undefined || lastCached.index === log.lastIndex,
    'the cache ends at the last log entry',
    lastCached?.index,
    log.lastIndex,
  );
  const latest = configurations[configurations.length - 1]?.index ?? -1;
  holds(
    latest >= 0 && latest <= log.lastIndex,
    'the current configuration is in the log',
    latest,
    log.lastIndex,
  );
}

function checkRole(state: RaftState, holds: Holds): void {
  const { role, self, hardState, durable, leader, timers, votes } = state;
  const leads = role === 'leader';
  holds(leads || state.progress.length === 0, 'only a leader tracks peer progress', state.progress.length);
  holds(leads || timers.heartbeat === null, 'only a leader sends heartbeats', timers.heartbeat);
  holds(leads || timers.quorum === null, 'only a leader checks its quorum', timers.quorum);
  holds(!leads || timers.election === null, 'a leader has no election timer', timers.election);
  holds(
    !leads || (leader !== null && sameMember(leader, self)),
    'a leader records itself as the leader',
    leader?.id,
  );
  holds(
    !(leads || role === 'candidate') || (hardState.votedFor !== null && sameMember(hardState.votedFor, self)),
    'a candidate or leader has voted for itself',
    hardState.votedFor?.id,
  );
  holds(
    hardState.missing === undefined || role === 'follower',
    'a replica that lost possibly acknowledged entries is a follower',
    role,
  );
  holds(
    !state.repairing || hardState.missing !== undefined,
    'a log under repair has missing entries recorded',
    state.repairing,
  );
  holds(
    !leads || durable.hardState.term === hardState.term,
    "a leader's term is durable",
    durable.hardState.term,
    hardState.term,
  );
  holds(
    !leads ||
      state.termStartIndex <= state.log.floorIndex ||
      termAt(state.log, state.termStartIndex) === hardState.term,
    "the entry at a leader's termStartIndex has its term",
    state.termStartIndex,
  );
  const latest = state.configurations.at(-1);
  const isSettled =
    latest !== undefined && latest.index <= state.commitIndex && !isJoint(latest.configuration);
  holds(
    !leads || !isSettled || state.commitIndex < state.termStartIndex || isVoter(latest.configuration, self),
    'a leader is a voter in the configuration that it committed',
    latest?.configuration.id,
  );
  holds(
    leads || (state.leadershipTransfer === null && timers.leadershipTransfer === null),
    'only a leader transfers leadership',
    role,
  );
  holds(
    (state.leadershipTransfer === null) === (timers.leadershipTransfer === null),
    'a leadership transfer has a timeout',
    timers.leadershipTransfer,
  );
  holds(
    !state.leadershipTransfer?.sent || state.leaseForfeited,
    'sending TimeoutNow forfeits the lease',
    state.leaseForfeited,
  );
  holds(leads || timers.stall === null, 'only a leader has a stall timer', timers.stall);
  const owed = firstOwed(state);
  holds(
    !leads || owed === null || owed >= state.termStartIndex,
    "a leader's pending writes contain only entries of its term",
    owed,
  );
  holds(!leads || state.asked === null, 'a leader has no ReadIndex request in flight', state.asked?.askedAt);
  holds(leads || !state.leaseForfeited, 'only a leader has a forfeited lease', role);
  holds(
    role === 'candidate' || !state.campaignsByTransfer,
    'only a candidate campaigns by leadership transfer',
    role,
  );
  holds(
    leads === (state.leadingSince !== null),
    'leadingSince is set on leaders and only on leaders',
    state.leadingSince,
  );
  holds(
    state.leadershipTransfer === null || !sameMember(state.leadershipTransfer.to, self),
    'a leader does not transfer leadership to itself',
    state.leadershipTransfer?.to.id,
  );
  holds(
    role === 'candidate' || role === 'pre-candidate' || votes.length === 0,
    'votes are recorded only during a campaign',
    votes.length,
  );
}

function checkReads(state: RaftState, holds: Holds): void {
  const { role, self, lastRound, lastSequence, asked } = state;
  const leads = role === 'leader';
  let sequence = 0;
  const askers: string[] = [];
  for (const { asker, round, readId } of state.reads) {
    holds(leads || asker === null, 'only a leader holds read requests from other replicas', asker?.id);
    holds(
      leads === (round !== null),
      'a pending read has a heartbeat round on leaders and only on leaders',
      round,
    );
    holds((round ?? 0) <= lastRound + 1, "a pending read's round <= lastRound + 1", round, lastRound);
    if (asker === null) {
      holds(readId.boot === self.boot, 'local reads belong to the current boot', readId.boot, self.boot);
      holds(readId.sequence > sequence, 'local reads are in order', sequence, readId.sequence);
      ({ sequence } = readId);
    } else {
      const name = `${asker.id} ${asker.incarnation}`;
      holds(
        !sameMember(asker, self) && !askers.includes(name),
        'each peer has at most one pending ReadIndex request',
        asker.id,
      );
      askers.push(name);
    }
  }
  holds(sequence <= lastSequence, 'pending reads have ids that were already issued', sequence, lastSequence);
  holds(
    (asked?.readId.sequence ?? 0) <= lastSequence,
    'the ReadIndex request in flight has an id that was already issued',
    asked?.readId.sequence,
  );
}

/** Checks the state that depends on clock readings, such as leases, heartbeat rounds and freshness proofs. */
function checkClockFacts(state: RaftState, holds: Holds): void {
  const { now, freshness, rounds, lastRound, options, stall } = state;
  const { proven, applying, anomalyAt } = freshness;
  holds((anomalyAt ?? now) <= now, 'the last clock anomaly is not in the future', anomalyAt, now);
  for (const fresh of [proven, applying]) {
    if (fresh === null) continue;
    holds(fresh.at <= now, 'a freshness proof is not dated in the future', fresh.at, now);
    holds(
      anomalyAt === null || fresh.at > anomalyAt,
      'a freshness proof is newer than the last clock anomaly',
      fresh.at,
      anomalyAt,
    );
  }
  const { appliedIndex } = state;
  holds(
    (proven?.index ?? 0) <= appliedIndex,
    'the index of the usable freshness proof is applied',
    proven?.index,
    appliedIndex,
  );
  holds(
    applying === null || applying.index > appliedIndex,
    'the index of the pending freshness proof is not applied yet',
    applying?.index,
  );

  const first = rounds[0]?.round ?? lastRound + 1;
  holds(
    first + rounds.length - 1 === lastRound,
    'heartbeat rounds are consecutive up to lastRound',
    first,
    lastRound,
  );
  const sentAt = rounds.at(-1)?.sentAt ?? now;
  holds(sentAt <= now, 'no heartbeat round was sent in the future', sentAt, now);
  holds(
    (state.quorumConfirmedAt ?? now) <= now,
    'quorumConfirmedAt is not in the future',
    state.quorumConfirmedAt,
  );
  for (const { member, answeredRound, stamped, provenFreshness, promisedUntil, boot } of state.progress) {
    const name = member.id;
    holds(
      answeredRound <= lastRound,
      'a peer has acknowledged only rounds that were sent',
      name,
      answeredRound,
      lastRound,
    );
    holds(
      (stamped?.round ?? 0) <= lastRound + 1,
      "a peer's stamp waits for a round <= lastRound + 1",
      name,
      lastRound,
    );
    holds(
      stamped === null || stamped.boot === boot,
      "a peer's stamp belongs to its current boot",
      name,
      stamped?.boot,
      boot,
    );
    holds(
      provenFreshness === null || provenFreshness.boot === boot,
      "a peer's freshness proof belongs to its current boot",
      name,
      provenFreshness?.boot,
      boot,
    );
    holds(
      promisedUntil === null || options.clockDriftMaxRatio !== null,
      'vote hold-offs are tracked only if clockDriftMaxRatio is set',
      name,
      promisedUntil,
    );
  }
  holds(
    state.headStartMs >= 0 && state.headStartMs <= options.electionTimeoutMaxMs,
    '0 <= headStartMs <= electionTimeoutMaxMs',
    state.headStartMs,
  );
  holds(
    isStalled(state) || (!stall.told && state.timers.stall === null),
    'a replica that is not stalled has no stall timer or stall report',
    stall.told,
  );
}

function checkProgress(state: RaftState, holds: Holds): void {
  const { log } = state;
  for (const progress of state.progress) {
    const { matchIndex, nextIndex, inflight, transfer, mode } = progress;
    const name = progress.member.id;
    holds(matchIndex < nextIndex, 'matchIndex < nextIndex', name, matchIndex, nextIndex);
    holds(nextIndex <= log.lastIndex + 1, 'nextIndex <= lastIndex + 1', name, nextIndex, log.lastIndex);
    holds(
      mode === 'replicate' || inflight.length === 0,
      'only replicate mode has appends in flight',
      name,
      inflight.length,
    );
    holds(
      (mode === 'snapshot') === (transfer !== null),
      'a snapshot transfer exists in snapshot mode and only there',
      name,
      mode,
    );
    if (transfer !== null) checkTransfer(name, transfer, holds);
    let bytes = 0;
    let lastIndex = matchIndex;
    for (const sent of inflight) {
      holds(sent.lastIndex > lastIndex, 'in-flight appends are in order', name, lastIndex, sent.lastIndex);
      ({ lastIndex } = sent);
      bytes += sent.bytes;
    }
    holds(lastIndex < nextIndex, 'in-flight appends end before nextIndex', name, lastIndex, nextIndex);
    holds(
      mode !== 'replicate' || lastIndex === nextIndex - 1,
      'in-flight appends cover every entry that was sent and is not durable',
      name,
      lastIndex,
      nextIndex,
    );
    holds(
      bytes === progress.inflightBytes,
      'inflightBytes is the total of the in-flight appends',
      name,
      progress.inflightBytes,
      bytes,
    );
  }
}

function checkTransfer(name: string, transfer: SnapshotTransfer, holds: Holds): void {
  const { acknowledgedOffset, nextOffset, snapshot, inflight, loading } = transfer;
  const acknowledged = acknowledgedOffset ?? 0;
  holds(acknowledged <= nextOffset, 'acknowledgedOffset <= nextOffset', name, acknowledged, nextOffset);
  holds(nextOffset <= snapshot.size, 'nextOffset <= size', name, nextOffset, snapshot.size);
  let end = acknowledged;
  for (const { endOffset } of inflight) {
    holds(endOffset > end, 'in-flight chunks are in order', name, end, endOffset);
    end = endOffset;
  }
  holds(end <= nextOffset, 'in-flight chunks end at or before nextOffset', name, end, nextOffset);
  holds(
    loading === null || loading.offset === nextOffset,
    'the chunk being loaded starts at nextOffset',
    name,
    loading?.offset,
    nextOffset,
  );
}
