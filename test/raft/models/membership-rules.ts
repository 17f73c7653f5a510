import type { MemberId } from '../../../src/raft/identity.ts';
import type { ConfigurationEntry, Index } from '../../../src/raft/log/entry.ts';
import type { Configuration } from '../../../src/raft/membership/configuration.ts';
import type { AbstractLog } from './abstract-log.ts';
import { latestConfigurations, termAt } from './abstract-log.ts';
import { identityKey } from './naive-quorum.ts';
import { diverge, type Rule } from './rules.ts';
import type { Server } from './server.ts';

/**
 * The rules of chapter 4 of the dissertation: which servers may campaign, which configurations a leader may
 * append, and when a leader must step down.
 */

/**
 * Returns whether the server may campaign. It must be a voter in its latest configuration, or in the previous
 * one while it does not know that the latest is committed, because it may be the only server that has that
 * entry (dissertation 4.2.2).
 */
export function mayCampaign({ log, identity: self, commitIndex }: Server): boolean {
  const { latest, before } = latestConfigurations(log);
  if (votersOf(latest.configuration).has(self)) return true;
  return before !== null && latest.index > commitIndex && votersOf(before.configuration).has(self);
}

/**
 * Returns whether the server is a leader whose own removal is committed, and so must step down (dissertation
 * 4.2.2).
 */
export function mustStepDown(server: Server): boolean {
  return server.role === 'leader' && isRemovedVoter(server, server.identity);
}

/**
 * Returns whether the server's latest configuration is committed, is not joint, and excludes `member` from
 * its voters.
 */
export function isRemovedVoter({ log, commitIndex }: Server, member: string): boolean {
  const { index, configuration } = latestConfigurations(log).latest;
  return index <= commitIndex && configuration.outgoing.length === 0 && !votersOf(configuration).has(member);
}

/** Checks a configuration entry that a leader appends after `log`, given the leader's commit index. */
export function checkConfiguration(
  server: Server,
  log: AbstractLog,
  appended: { readonly entry: ConfigurationEntry; readonly commitIndex: Index },
): void {
  const { latest } = latestConfigurations(log);
  const { entry, commitIndex } = appended;
  const { configuration: next } = entry;
  const current = latest.configuration;
  const change = `appended ${format(next)} after ${format(current)}`;
  const refuse = (rule: Rule): never => {
    diverge(rule, server, change);
  };
  if (next.id !== `${entry.index}.${entry.term}`) refuse('inForce');
  if (termAt(server.log, commitIndex) !== server.currentTerm) refuse('ownTermFirst');
  if (!isValidTransition(current, next)) refuse('jointPath');
  if (latest.index > commitIndex && !abortsOwnChange(server, current, next)) refuse('oneChange');
  const listed = [...next.voters, ...next.learners];
  if (listed.some((member) => has(next.retired, member))) refuse('retired');
  if (listed.some((member) => has(current.retired, member)) && !revertsJoint(current, next))
    refuse('retired');
}

/**
 * Returns whether `next` may follow `current`: C_old -> C_old,new -> C_new or C_old (dissertation 4.3), or
 * any change that keeps the same voters.
 */
function isValidTransition(current: Configuration, next: Configuration): boolean {
  if (current.outgoing.length > 0) {
    return (
      next.outgoing.length === 0 && (same(next.voters, current.voters) || same(next.voters, current.outgoing))
    );
  }
  return next.outgoing.length > 0 ? same(next.outgoing, current.voters) : same(next.voters, current.voters);
}

/**
 * Returns whether the leader is reverting its own uncommitted configuration to the previous voters. That is
 * safe because every decision so far needed a majority of those voters.
 */
function abortsOwnChange({ currentTerm }: Server, current: Configuration, next: Configuration): boolean {
  const [, term] = current.id.split('.');
  return (
    Number(term) === currentTerm &&
    (current.outgoing.length > 0 ? revertsJoint(current, next) : same(next.voters, current.voters))
  );
}

function revertsJoint(current: Configuration, next: Configuration): boolean {
  return current.outgoing.length > 0 && next.outgoing.length === 0 && same(next.voters, current.outgoing);
}

function votersOf({ voters, outgoing }: Configuration): Set<string> {
  return new Set([...voters, ...outgoing].map(identityKey));
}

function has(set: readonly MemberId[], member: MemberId): boolean {
  return set.some((one) => identityKey(one) === identityKey(member));
}

function same(a: readonly MemberId[], b: readonly MemberId[]): boolean {
  return a.length === b.length && a.every((one) => has(b, one));
}

function format({ id, voters, outgoing, learners }: Configuration): string {
  return [`${id}:`, ...[voters, outgoing, learners].map((set) => `{${set.map(identityKey).join(' ')}}`)].join(
    ' ',
  );
}
