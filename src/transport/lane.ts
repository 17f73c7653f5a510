import type { Message } from '../raft/message.ts';

/**
 * One of the two connections that a replica opens to each peer, if both sides support the second one.
 * Heartbeats, votes and other small messages use the `urgent` lane, so that they do not wait behind megabytes
 * of data on a slow link and cause elections.
 */
export type Lane = 'data' | 'urgent';

/**
 * Chooses the lane for a message. Kinds that can be large use the `data` lane, including the empty probes of
 * those kinds, which must arrive after the data that they ask about. All other messages are a few hundred
 * bytes. Messages are not ordered across lanes, which is safe because the Raft core tolerates reordering.
 */
export function laneOf({ kind }: Message): Lane {
  return mayBeLarge.includes(kind) ? 'data' : 'urgent';
}

const mayBeLarge: readonly Message['kind'][] = [
  'AppendEntries',
  'InstallSnapshot',
  'RepairAnswer',
  'ProposeRequest',
];
