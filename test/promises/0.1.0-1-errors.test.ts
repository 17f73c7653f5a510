import * as kontiki from 'kontiki';
import { ScenarioError } from 'kontiki/lab';
import * as storage from 'kontiki/storage';
import { MalformedFrame } from 'kontiki/transport';
import { expect, it } from 'vitest';

// By their codes, and by whether the outcome is known, programs decide about a retry (docs/promises.md).

it.each([
  ['KONTIKI_NOT_LEADER', true, new kontiki.NotLeader(null)],
  ['KONTIKI_PROPOSAL_DROPPED', true, new kontiki.ProposalDropped('')],
  ['KONTIKI_OUTCOME_UNKNOWN', false, new kontiki.OutcomeUnknown('')],
  ['KONTIKI_OVERLOADED', true, new kontiki.Overloaded('disk-backlog', '')],
  ['KONTIKI_SESSION_EXPIRED', true, new kontiki.SessionExpired('session-gone', '', true)],
  ['KONTIKI_SESSION_EXPIRED', false, new kontiki.SessionExpired('session-gone', '', false)],
  ['KONTIKI_SESSION_REFUSED', true, new kontiki.SessionRefused('malformed', '', true)],
  ['KONTIKI_SESSION_REFUSED', false, new kontiki.SessionRefused('malformed', '', false)],
  ['KONTIKI_READ_FAILED', true, new kontiki.ReadFailed('')],
  ['KONTIKI_TOO_STALE', true, new kontiki.TooStale(1, null)],
  ['KONTIKI_TRANSFER_FAILED', true, new kontiki.TransferFailed('nobody-fit', '')],
  ['KONTIKI_TRANSFER_FAILED', false, new kontiki.TransferFailed('timed-out', '')],
  ['KONTIKI_TRANSFER_FAILED', false, new kontiki.TransferFailed('gave-up', '')],
  ['KONTIKI_STEP_DOWN_REFUSED', true, new kontiki.StepDownRefused()],
  ['KONTIKI_BACKUP_FAILED', true, new kontiki.BackupFailed('')],
  ['KONTIKI_CLOSED', true, new kontiki.Closed()],
  ['KONTIKI_INVALID_OPTIONS', true, new kontiki.InvalidOptions([])],
  ['KONTIKI_MEMBERSHIP_REFUSED', true, new kontiki.MembershipRefused('no-change', '')],
  ['KONTIKI_MEMBERSHIP_ABORTED', true, new kontiki.MembershipAborted('')],
  ['KONTIKI_REMOVED', true, new kontiki.Removed()],
  ['KONTIKI_RETIRED', true, new kontiki.Retired('')],
  ['KONTIKI_STATE_MACHINE_FAILED', false, new kontiki.StateMachineFailed('')],
])('%s, outcome known: %s', (code, outcomeKnown, error) => {
  expect(error).toBeInstanceOf(kontiki.KontikiError);
  expect(error).toMatchObject({ code, outcomeKnown });
});

it.each([
  ['KONTIKI_INVARIANT_VIOLATION', new kontiki.InvariantViolation('')],
  ['KONTIKI_TRANSPORT_FAILED', new kontiki.TransportFailed('')],
  ['KONTIKI_MALFORMED_FRAME', new MalformedFrame('')],
  ['KONTIKI_STORAGE_REFUSED', new storage.StorageRefused('damaged', '')],
  ['KONTIKI_STORAGE_FAILED', new storage.StorageFailed('')],
  ['KONTIKI_STORAGE_FAILED', new storage.SnapshotDamaged('')],
  ['KONTIKI_SNAPSHOT_MISMATCH', new storage.SnapshotMismatch('')],
  ['KONTIKI_ENTRIES_GONE', new storage.EntriesGone('')],
  ['KONTIKI_RECOVERY_REFUSED', new storage.RecoveryRefused('damaged', '')],
  ['KONTIKI_SCENARIO_INVALID', new ScenarioError('', [])],
])('%s', (code, error) => {
  expect(error).toMatchObject({ code });
});
