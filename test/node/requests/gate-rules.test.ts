import { expect, it } from 'vitest';
import { demandOf, roomInLog } from '../../../src/node/proposals/gate-rules.ts';

const cluster = {
  msPerEntry: 10,
  entriesMin: 2,
  linksMs: 0,
  memberCount: 3,
  electionTimeoutMs: 1000,
  requestTimeoutMs: 5000,
};

it.each([
  { step: 1, backlog: 200, pending: 0, heldMs: 0, urgency: 0.4, room: 20 },
  { step: 2, backlog: 100, pending: 20, heldMs: 1200, urgency: 0.44, room: 0 },
  { step: 3, backlog: 100, pending: 0, heldMs: 0, urgency: 0.2, room: 5 },
  { step: 4, backlog: 37, pending: 37, heldMs: 4130, urgency: 0.9, room: 2 },
  { step: 4, backlog: 38, pending: 38, heldMs: 4120, urgency: 0.9, room: 0 },
])('in step $step of the documented surge, a log of $backlog entries has room for $room', (step) => {
  const { backlog, pending, heldMs, urgency, room } = step;
  const outlook = { now: heldMs, waitMs: backlog * cluster.msPerEntry };
  const demand = demandOf([{ begunAt: 0, timeoutMs: 5000 }], outlook, () => true);
  expect([demand.urgency, roomInLog({ ...cluster, backlog }, demand, pending)]).toEqual([urgency, room]);
});
