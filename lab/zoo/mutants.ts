import { mutant as acknowledgeBeforeSync } from './animals/acknowledge-before-sync.ts';
import { mutant as acknowledgeFromMemory } from './animals/acknowledge-from-memory.ts';
import { mutant as backlogThatOnlyGrows } from './animals/backlog-that-only-grows.ts';
import { mutant as changeCalledDoneTooEarly } from './animals/change-called-done-too-early.ts';
import { mutant as changeRefusedAndMade } from './animals/change-refused-and-made.ts';
import { mutant as changeWithoutJoint } from './animals/change-without-joint.ts';
import { mutant as clockBackAndTheLeaseStays } from './animals/clock-back-and-the-lease-stays.ts';
import { mutant as commitBeyondWhatWasCompared } from './animals/commit-beyond-what-was-compared.ts';
import { mutant as commitGoesBack } from './animals/commit-goes-back.ts';
import { mutant as commitOfAnOldTerm } from './animals/commit-of-an-old-term.ts';
import { mutant as cutAndAppendInTwoWrites } from './animals/cut-and-append-in-two-writes.ts';
import { mutant as damageTakenForATornTail } from './animals/damage-taken-for-a-torn-tail.ts';
import { mutant as deafReplicaDeposesLeaders } from './animals/deaf-replica-deposes-leaders.ts';
import { mutant as defectStallsInSilence } from './animals/defect-stalls-in-silence.ts';
import { mutant as deletedBeforeItsFloor } from './animals/deleted-before-its-floor.ts';
import { mutant as emptiedMemberVotesAgain } from './animals/emptied-member-votes-again.ts';
import { mutant as evictedSessionTakenForNew } from './animals/evicted-session-taken-for-new.ts';
import { mutant as halfIsAMajority } from './animals/half-is-a-majority.ts';
import { mutant as halfOfAJoint } from './animals/half-of-a-joint.ts';
import { mutant as halfOpenConnectionKept } from './animals/half-open-connection-kept.ts';
import { mutant as handOverWithoutAnEnd } from './animals/hand-over-without-an-end.ts';
import { mutant as heardAfterAPause } from './animals/heard-after-a-pause.ts';
import { mutant as lateAnswerLowersTheMatch } from './animals/late-answer-lowers-the-match.ts';
import { mutant as lateSnapshotSetsBack } from './animals/late-snapshot-sets-back.ts';
import { mutant as leadsOnWithoutAQuorum } from './animals/leads-on-without-a-quorum.ts';
import { mutant as learnerKeepsItsVote } from './animals/learner-keeps-its-vote.ts';
import { mutant as learnersCount } from './animals/learners-count.ts';
import { mutant as leaseAfterAHandOver } from './animals/lease-after-a-hand-over.ts';
import { mutant as leaseWithoutAnEnd } from './animals/lease-without-an-end.ts';
import { mutant as lostWindowStaysFull } from './animals/lost-window-stays-full.ts';
import { mutant as membershipOfTomorrow } from './animals/membership-of-tomorrow.ts';
import { mutant as movedMemberNeverCorrected } from './animals/moved-member-never-corrected.ts';
import { mutant as newcomerCalledRemoved } from './animals/newcomer-called-removed.ts';
import { mutant as nobodyCampaigns } from './animals/nobody-campaigns.ts';
import { mutant as oldAppendTruncates } from './animals/old-append-truncates.ts';
import { mutant as preVoteHeardAsALeader } from './animals/pre-vote-heard-as-a-leader.ts';
import { mutant as previousEntryNotCompared } from './animals/previous-entry-not-compared.ts';
import { mutant as readBeforeItIsApplied } from './animals/read-before-it-is-applied.ts';
import { mutant as readBeforeTheOwnTerm } from './animals/read-before-the-own-term.ts';
import { mutant as readWithoutARound } from './animals/read-without-a-round.ts';
import { mutant as receivedCountsAsDurable } from './animals/received-counts-as-durable.ts';
import { mutant as removedLeaderStays } from './animals/removed-leader-stays.ts';
import { mutant as renameWithoutDirectorySync } from './animals/rename-without-directory-sync.ts';
import { mutant as restoredAndNeverSentMore } from './animals/restored-and-never-sent-more.ts';
import { mutant as retryAppliedTwice } from './animals/retry-applied-twice.ts';
import { mutant as secondVoteAfterRestart } from './animals/second-vote-after-restart.ts';
import { mutant as sessionLostWithTheLog } from './animals/session-lost-with-the-log.ts';
import { mutant as sleepThatNobodyNotices } from './animals/sleep-that-nobody-notices.ts';
import { mutant as snapshotOfTomorrow } from './animals/snapshot-of-tomorrow.ts';
import { mutant as snapshotWithoutAKey } from './animals/snapshot-without-a-key.ts';
import { mutant as syncNeverAskedFor } from './animals/sync-never-asked-for.ts';
import { mutant as syncTriedAgain } from './animals/sync-tried-again.ts';
import { mutant as termAndVoteInTwoWrites } from './animals/term-and-vote-in-two-writes.ts';
import { mutant as termsThatNeverMeet } from './animals/terms-that-never-meet.ts';
import { mutant as twoProcessesOnOneDirectory } from './animals/two-processes-on-one-directory.ts';
import { mutant as voteBeforeDurable } from './animals/vote-before-durable.ts';
import { mutant as voteForAShorterLog } from './animals/vote-for-a-shorter-log.ts';
import { mutant as voteForEverybody } from './animals/vote-for-everybody.ts';
import { mutant as votesCountedTwice } from './animals/votes-counted-twice.ts';
import { mutant as votesOfAnotherTerm } from './animals/votes-of-another-term.ts';
import { mutant as writeOfWhatWasCut } from './animals/write-of-what-was-cut.ts';
import type { Mutant } from './mutant.ts';

/** All that are kept. */
export const mutants: readonly Mutant[] = [
  acknowledgeBeforeSync,
  acknowledgeFromMemory,
  backlogThatOnlyGrows,
  changeCalledDoneTooEarly,
  changeRefusedAndMade,
  changeWithoutJoint,
  clockBackAndTheLeaseStays,
  commitBeyondWhatWasCompared,
  commitGoesBack,
  commitOfAnOldTerm,
  cutAndAppendInTwoWrites,
  damageTakenForATornTail,
  deafReplicaDeposesLeaders,
  defectStallsInSilence,
  deletedBeforeItsFloor,
  emptiedMemberVotesAgain,
  evictedSessionTakenForNew,
  halfIsAMajority,
  halfOfAJoint,
  halfOpenConnectionKept,
  handOverWithoutAnEnd,
  heardAfterAPause,
  lateAnswerLowersTheMatch,
  lateSnapshotSetsBack,
  leadsOnWithoutAQuorum,
  learnerKeepsItsVote,
  learnersCount,
  leaseAfterAHandOver,
  leaseWithoutAnEnd,
  lostWindowStaysFull,
  membershipOfTomorrow,
  movedMemberNeverCorrected,
  newcomerCalledRemoved,
  nobodyCampaigns,
  oldAppendTruncates,
  preVoteHeardAsALeader,
  previousEntryNotCompared,
  readBeforeItIsApplied,
  readBeforeTheOwnTerm,
  readWithoutARound,
  receivedCountsAsDurable,
  removedLeaderStays,
  renameWithoutDirectorySync,
  restoredAndNeverSentMore,
  retryAppliedTwice,
  secondVoteAfterRestart,
  sessionLostWithTheLog,
  sleepThatNobodyNotices,
  snapshotOfTomorrow,
  snapshotWithoutAKey,
  syncNeverAskedFor,
  syncTriedAgain,
  termAndVoteInTwoWrites,
  termsThatNeverMeet,
  twoProcessesOnOneDirectory,
  voteBeforeDurable,
  voteForAShorterLog,
  voteForEverybody,
  votesCountedTwice,
  votesOfAnotherTerm,
  writeOfWhatWasCut,
];
