import { sameMember } from '../identity.ts';
import type { RaftState } from '../state.ts';
import type { Configuration } from './configuration.ts';
import { members } from './configuration.ts';
import type { Newcomer } from './state.ts';

/**
 * The maximum length of the list of newcomers: nodes that have asked to join. A newcomer that stops asking is
 * marked as silent. An operator can still add it using the details it sent, but replicas stop connecting to
 * it. Otherwise they would dial departed members forever, even after their addresses were reused.
 */

const NEWCOMERS_MAX = 32;
/**
 * The time without a join request after which a node that asked to join is considered to have stopped asking,
 * as a multiple of `electionTimeoutMaxMs`.
 */
const SILENT_AFTER = 20;

export function recordNewcomer(state: RaftState, newcomer: Newcomer): void {
  const others = state.newcomers.filter(
    (one) => !sameMember(one.member, newcomer.member) && silentAt(state, one) > state.now,
  );
  replaceAll(state, [...others.slice(1 - NEWCOMERS_MAX), newcomer]);
}

export function onNewcomersTimeout(state: RaftState): void {
  markSilent(state, (newcomer) => silentAt(state, newcomer) === state.timers.newcomers);
}

/**
 * Records that nodes that asked to join have been admitted. Each one that this committed configuration lists
 * at its requested address is marked as no longer asking (`isSilent`).
 */
export function markAdmitted(state: RaftState, configuration: Configuration): void {
  if (state.timers.newcomers === null) return;
  const listed = members(configuration);
  markSilent(state, ({ member, address }) =>
    listed.some((one) => sameMember(one, member) && one.address === address),
  );
}

function markSilent(state: RaftState, isSilent: (newcomer: Newcomer) => boolean): void {
  replaceAll(
    state,
    state.newcomers.map((one) => (one.isSilent || !isSilent(one) ? one : { ...one, isSilent: true })),
  );
}

function replaceAll(state: RaftState, newcomers: Newcomer[]): void {
  state.newcomers = newcomers;
  // The nodes that asked to join are ordered by the time of their last request, so the first one that is
  // still asking is the next to time out.
  const next = newcomers.find(({ isSilent }) => !isSilent);
  state.timers.newcomers = next === undefined ? null : silentAt(state, next);
}

function silentAt({ options }: RaftState, { heardAt }: Newcomer): number {
  return heardAt + SILENT_AFTER * options.electionTimeoutMaxMs;
}
