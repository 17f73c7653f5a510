import { expect, it } from 'vitest';
import { loadBuild } from '../../tools/compare-releases/build.ts';
import { runWorkload } from '../../tools/compare-releases/run.ts';
import type { CallerGroup } from '../../tools/compare-releases/workload.ts';
import { builtRelease, noHistory } from './releases.ts';

const write = { kind: 'write', priority: 'normal', bytes: 20, weight: 1 } as const;
const group = (place: string, perSecond: number, settings: Partial<CallerGroup> = {}): CallerGroup => ({
  place,
  call: write,
  load: { perSecond },
  fromMs: 0,
  toMs: 15_000,
  timeoutMs: 2000,
  ...settings,
});

// The first member leads. A leader of 0.5.0 bounds nothing, whatever its followers are.
it.for([
  { builds: ['current', '0.5.0', '0.6.0'], surging: 'n1' },
  { builds: ['current', '0.5.0', '0.6.0'], surging: 'n2' },
  { builds: ['current', '0.5.0', '0.6.0'], surging: 'n3' },
  { builds: ['0.6.0', 'current', '0.5.0'], surging: 'n1' },
  { builds: ['0.6.0', 'current', '0.5.0'], surging: 'n2' },
] as const)(
  'members of $builds keep serving during a surge on $surging, and recover',
  async ({ builds, surging }, context) => {
    const folders = await Promise.all(
      builds.map((name) => (name === 'current' ? `${import.meta.dirname}/../..` : builtRelease(name))),
    );
    if (folders.includes(null)) return context.skip(noHistory);
    const ids = ['n1', 'n2', 'n3'];
    const groups = [
      // The members apply 50 commands per second.
      group(surging, 150),
      ...ids.filter((id) => id !== surging).map((id) => group(id, 2, { timeoutMs: 10_000 })),
      ...ids.map((id) => group(id, 5, { fromMs: 24_000, toMs: 26_000, timeoutMs: 500 })),
    ];
    const members = ids.map((id) => ({ id, slowdown: 1, priority: 100 }));
    const workload = {
      seed: 1,
      members,
      applyMs: 20,
      commitMs: 0,
      paysInCommit: false,
      latencyMs: 1,
      forwards: true,
      groups,
      outages: [],
    };
    const outcome = await runWorkload(
      workload,
      await Promise.all(folders.map((folder) => loadBuild(String(folder)))),
    );
    const [surge, ...others] = outcome.groups;
    // A member of 0.5.0 cannot divide its batches, so they are as long as its timeout, and most of their calls fail.
    if (builds[ids.indexOf(surging)] !== '0.5.0') expect(surge?.completed).toBeGreaterThan(600);
    expect(others.map(({ failed }) => failed)).toEqual([0, 0, 0, 0, 0]);
    expect(outcome.leaderChanges).toBe(0);
  },
);
