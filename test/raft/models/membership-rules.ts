import type { MemberId } from '../../../src/raft/identity.ts';
import type { ConfigurationEntry, Index } from '../../../src/raft/log/entry.ts';
import type { Configuration } from '../../../src/raft/membership/configuration.ts';
import type { AbstractLog } from './abstract-log.ts';
import { latestConfigurations, termAt } from './abstract-log.ts';
import { pair } from './naive-quorum.ts';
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
export function mayCampaign({ log, pair: self, commitIndex }: Server): boolean {
  const { latest, before } = latestConfigurations(log);
  if (votersOf(latest.configuration).has(self)) return true;
  return before !== null && latest.index > commitIndex && votersOf(before.configuration).has(self);
}

/**
 * Returns whether the server is a leader whose own removal is committed, and so must step down (dissertation
 * 4.2.2).
 */
export function mustLeave(server: Server): boolean {
  return server.role === 'leader' && isOutBy(server, server.pair);
}

/**
 * Returns whether the server's latest configuration is committed, is not joint, and excludes `member` from
 * its voters.
 */
export function isOutBy({ log, commitIndex }: Server, member: string): boolean {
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
  const now = latest.configuration;
  const change = `appended ${text(next)} after ${text(now)}`;
  const refuse = (rule: Rule): never => {
    diverge(rule, server, change);
  };
  if (next.id !== `${entry.index}.${entry.term}`) refuse('inForce');
  if (termAt(server.log, commitIndex) !== server.currentTerm) refuse('ownTermFirst');
  if (!isStep(now, next)) refuse('jointPath');
  if (latest.index > commitIndex && !givesUp(server, now, next)) refuse('oneChange');
  const listed = [...next.voters, ...next.learners];
  if (listed.some((member) => has(next.retired, member))) refuse('retired');
  if (listed.some((member) => has(now.retired, member)) && !isBack(now, next)) refuse('retired');
}

/**
 * Returns whether `next` may follow `current`: C_old -> C_old,new -> C_new or C_old (dissertation 4.3), or
 * any change that keeps the same voters.
 */
function isStep(now: Configuration, next: Configuration): boolean {
  if (now.outgoing.length > 0) {
    return next.outgoing.length === 0 && (same(next.voters, now.voters) || same(next.voters, now.outgoing));
  }
  return next.outgoing.length > 0 ? same(next.outgoing, now.voters) : same(next.voters, now.voters);
}

/**
 * Returns whether the leader is reverting its own uncommitted configuration to the previous voters. That is
 * safe because every decision so far needed a majority of those voters.
 */
function givesUp({ currentTerm }: Server, now: Configuration, next: Configuration): boolean {
  const [, term] = now.id.split('.');
  return (
    Number(term) === currentTerm &&
    (now.outgoing.length > 0 ? isBack(now, next) : same(next.voters, now.voters))
  );
}

function isBack(now: Configuration, next: Configuration): boolean {
  return now.outgoing.length > 0 && next.outgoing.length === 0 && same(next.voters, now.outgoing);
}

function votersOf({ voters, outgoing }: Configuration): Set<string> {
  return new Set([...voters, ...outgoing].map(pair));
}

function has(set: readonly MemberId[], member: MemberId): boolean {
  return set.some((one) => pair(one) === pair(member));
}

function same(a: readonly MemberId[], b: readonly MemberId[]): boolean {
  return a.length === b.length && a.every((one) => has(b, one));
}

function text({ id, voters, outgoing, learners }: Configuration): string {
  return [`${id}:`, ...[voters, outgoing, learners].map((set) => `{${set.map(pair).join(' ')}}`)].join(' ');
}
