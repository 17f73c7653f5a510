import { RaftCore } from 'kontiki/raft';
import { expect, it } from 'vitest';
import { releaseFolder } from './libraries.ts';

// 0.2.0-release.long.test.ts and 0.3.0-release.long.test.ts run the hosts, services and clients of these releases.

const { commit, startCores } = await import(`${import.meta.dirname}/../fixtures/0.4.0/cores.mjs`);

it.for(['0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0', '0.9.0', '0.10.0'] as const)(
  "cores of %s and current ones lead each other, and restart from each other's data",
  async (name, context) => {
    const release = await import(`${await releaseFolder(name, context)}/dist/src/raft-api/index.js`);
    const before = startCores([release.RaftCore, RaftCore, RaftCore]);
    commit(before, 1);
    const stored = before.map(({ stored }: { stored: object }) => stored);
    const after = startCores([RaftCore, release.RaftCore, release.RaftCore], stored);
    commit(after, 2);
    expect(after).toMatchObject(Array(3).fill({ applied: [1, 2] }));
    for (const [first] of [before, after]) expect(first.core.status().role).toBe('leader');
  },
);
