import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RaftCore } from 'kontiki/raft';
import { expect, it } from 'vitest';
import { fixtures } from '../recordings.ts';

// 0.4.0 recorded the objects that a user of kontiki/raft stores and sends.

const { commit, drain, startCores } = await import(`${fixtures}/0.4.0/cores.mjs`);
const recorded = JSON.parse(readFileSync(join(fixtures, '0.4.0/additions.json'), 'utf8'), (_, value) =>
  value?.uint8Array ? Uint8Array.from(value.uint8Array) : value,
);
const classes = [RaftCore, RaftCore, RaftCore];

it('cores restart from their stored hard states and entries', () => {
  const replicas = startCores(
    classes,
    recorded.cores.map(({ stored }: { stored: object }) => stored),
  );
  commit(replicas, 43);
  expect(replicas).toMatchObject(classes.map(() => ({ applied: [42, 43] })));
});

it.each([0, 1, 2])('core %i stores and applies the same after the same envelopes', (at) => {
  const replica = startCores(classes)[at];
  let isProposed = false;
  for (const { now, envelope } of recorded.cores[at].received) {
    replica.core.tick(now);
    drain(replica, now);
    replica.core.receive(now, envelope);
    if (!isProposed) isProposed = replica.core.propose(now, [Uint8Array.of(42)]).accepted;
    drain(replica, now);
  }
  expect(replica).toMatchObject({ stored: recorded.cores[at].stored, applied: [42] });
});
