import type { Message } from '../raft/message.ts';

/**
 * One of the two connections that a replica opens to each peer, if both sides support the second one.
 * Heartbeats, votes and other small messages use the `urgent` lane, so that they do not wait behind megabytes
 * of data on a slow link and cause elections.
 */
export type Lane = 'data' | 'urgent';

/**
 * Chooses which of the two connections to a peer carries a message. Kinds that can be large use the `data`
 * connection. That includes an empty message of such a kind, because a leader uses it to ask whether earlier
 * data has arrived, so it must not overtake that data. All other messages are a few hundred bytes and use the
 * `urgent` connection. Messages are not ordered across the two, which is safe because the Raft core tolerates
 * reordering.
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
