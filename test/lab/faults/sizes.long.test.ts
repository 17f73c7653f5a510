// The fuzzer draws small faults, and a person writes large ones. These tables run each fault and each of its settings at
// such sizes, up to the parser's limit.

import { fc, parseScenario, runScenario, serviceUnderFaults, simulate, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { faultKeys } from '../../../lab/scenarios/parser/fault-settings.ts';

interface Case {
  /** The steps of the timeline, without their braces. The first one starts at 2 s. */
  readonly steps: readonly string[];
  readonly cluster?: string;
  readonly workload?: string;
  /** The default leaves 3 s after the first step has ended. */
  readonly seconds?: number;
}

const cases = (faults: readonly (string | string[])[], settings: Omit<Case, 'steps'> = {}): Case[] =>
  faults.map((steps) => ({ steps: [steps].flat(), ...settings }));

/** Returns each fault once with `leader`, and once with `all`, in place of `ON`. */
const onLeaderAndAll = (...faults: string[]): string[] =>
  faults.flatMap((fault) => ['leader', 'all'].map((on) => fault.replace('ON', on)));

const rot = (on: string, files: string, places: string): string[] => [
  `disk: {on: ${on}, rot: ${files}, places: ${places}}`,
  `at: 3s, for: 1s, crash: ${on}`,
];
const WITH_ALL_FILES = {
  cluster: 'snapshots: {entries: 30, keep-entries: 5}, segment: 64KiB',
  workload: 'operations-per-second: 50',
};
const WITH_SQL = { workload: 'operations-per-second: 5, service: {}', seconds: 3 };

const tolerated: Case[] = [
  ...cases([
    ...onLeaderAndAll(
      'for: 2s, clock: {on: ON, offset: 1m}',
      'for: 2s, clock: {on: ON, offset: 24h}',
      'for: 2s, clock: {on: ON, offset: -24h}',
      'for: 2s, clock: {on: ON, date: 20000d}',
      'for: 2s, clock: {on: ON, date: -20000d}',
      'for: 10s, clock: {on: ON, rate: 0.1}',
      'for: 5s, clock: {on: ON, rate: 10}',
      'for: 30s, pause: ON',
      'for: 30s, suspend: ON',
      'for: 30s, close: ON',
      'for: 30s, crash: {on: ON, power: true}',
      'for: 2s, crash: {on: ON, moves: true}',
      'for: 30s, partition: ON',
      'for: 10s, partition: {on: ON, flap: 1ms..5ms}',
      'for: 10s, network: {on: ON, latency: 24h}',
      'for: 10s, network: {on: ON, latency: 0ms..10s}',
      'for: 10s, network: {on: ON, loss: 100%}',
      'for: 10s, network: {on: ON, duplicate: 100%}',
      'for: 10s, network: {on: ON, bandwidth: 1B}',
      'for: 10s, disk: {on: ON, latency: 1s}',
      'for: 2s, disk: {on: ON, latency: 24h}',
      'for: 30s, disk: {on: ON, hang: true}',
      'for: 30s, disk: {on: ON, full: true}',
      'disk: {on: ON, fail: write, times: 1000000}',
      'disk: {on: ON, fail: sync, times: 1000000}',
      'for: 2s, state-machine: {on: ON, latency: 24h}',
      'for: 30s, state-machine: {on: ON, hang: true}',
      'state-machine: {on: ON, throw: 1000}',
    ),
    'for: 10m, pause: all',
    'for: 10m, suspend: all',
    'for: 2s, crash: {on: majority, moves: true}',
    'for: 30s, partition: {on: leader, direction: outgoing}',
    'for: 30s, partition: {on: leader, direction: incoming}',
    'for: 30s, partition: {on: leader, from: one follower}',
    'for: 30s, wipe: leader',
    'for: 30s, wipe: {on: minority, joins: true}',
    'for: 30s, old-volume: {on: leader}',
    'for: 1s, burst: 10000, crash: {on: all, power: true}',
    'every: 20ms, times: 100, transfer-leadership: one follower',
    'every: 20ms, times: 100, disk: {on: all, fail: write}',
    ['disk: {on: all, fail: read, times: 1000000}', 'at: 3s, for: 1s, crash: all'],
    'drill: {on: all, do: recover, interrupted: true}',
  ]),
  ...cases(['for: 100ms, every: 200ms, times: 50, clock: {on: all, offset: 1h}'], { seconds: 13 }),
  // These failures run out by themselves, but only after more than `recovery-within`.
  ...cases(['state-machine: {on: all, throw: 20}'], { seconds: 45 }),
  ...cases(['for: 2s, crash: {on: all, moves: true}'], { cluster: 'replicas: 1' }),
  ...cases(['for: 20s, partition: bridge', 'for: 20s, partition: ring'], { cluster: 'replicas: 5' }),
  ...cases(['for: 2s, crash: {on: all, power: true}'], { cluster: 'replicas: 15' }),
  ...cases(['for: 2s, clock: {on: all, offset: 1h}', 'for: 30s, pause: leader', 'for: 30s, crash: leader'], {
    cluster: 'failover: {crashes-reported: 0%}',
  }),
  ...cases(['for: 2s, clock: {on: all, offset: 1h}', 'for: 30s, network: {on: leader, bandwidth: 1KiB}'], {
    workload: 'operations-per-second: 5, coordination: {}',
  }),
  ...cases(
    [
      'for: 2s, clock: {on: all, offset: 1h}',
      'for: 30s, network: {on: all, latency: 0ms..30s}',
      'for: 20s, group: {name: g2, do: close}',
      'for: 20s, group: {name: g2, do: recreate}',
    ],
    { cluster: 'groups: 3', workload: 'operations-per-second: 5' },
  ),
  ...cases(['for: 30s, unmount: all'], { cluster: 'persistence: {}' }),
  ...cases(
    [
      'membership: {replace: {n1: n4, n2: n5, n3: n6}}',
      'membership: {remove: all followers}',
      'membership: {demote: all followers}',
      'membership: {any: 10}',
    ],
    { cluster: 'spares: 3' },
  ),
  ...cases(
    [
      [
        'upgrade: {on: all, do: deploy, version: 100}',
        'at: 4s, upgrade: {on: all, do: activate, version: 100}',
      ],
      ['consistency: {on: all, do: corrupt}', 'at: 3s, consistency: {on: all, do: check}'],
    ],
    { cluster: 'hooks: {digest: true}' },
  ),
  ...cases(
    [
      ...['blocks', 'hard-state', 'identity', 'mark', 'floor', 'snapshots'].map((files) =>
        rot('n1', files, 'all'),
      ),
      ...['1000', 'missing-file', 'unreadable-file'].map((places) => rot('n1', 'blocks', places)),
      rot('all', 'hard-state-copy', 'all'),
      rot('all', 'indexes', 'all'),
    ],
    WITH_ALL_FILES,
  ),
  ...cases(
    [
      [
        'writer: {on: all, do: kill}',
        'at: 3s, deploy: {on: all, migrations: [20, 30], lose-database: true}',
        'at: 5s, restore: {on: all}',
      ],
      ['for: 3s, hang: {on: all}', 'at: 5s, delete-directory: {on: minority}'],
    ],
    { ...WITH_SQL, seconds: 6 },
  ),
  ...cases(['for: 1s, surge: {on: all, times: 100, endless-writes: 100}'], {
    ...WITH_SQL,
    workload: 'operations-per-second: 5, service: {load: {writes-per-second: 2, cost: 5ms, timeout: 2s}}',
  }),
];

/** Faults beyond docs/reference/guarantees.md, by the checker that must report them. */
const beyondPremises: Record<string, Case[]> = {
  'recovery-within': [
    ...cases(['for: 2s, wipe: majority', 'for: 2s, wipe: {on: all, joins: true}']),
    ...cases([rot('all', 'hard-state', 'all'), rot('all', 'identity', 'all')], WITH_ALL_FILES),
    // The clients know none of the new addresses.
    ...cases(['for: 2s, crash: {on: all, moves: true}'], { workload: 'outside: all' }),
  ],
  'one-cluster': [
    ...cases(['for: 2s, wipe: all']),
    ...cases(['for: 2s, group: {name: g2, do: remove}'], { cluster: 'groups: 2' }),
  ],
  // The storage refuses to open (decision 12).
  'no-failure': cases([rot('n1', 'identity', 'unreadable-file')], WITH_ALL_FILES),
};

function scenarioOf(
  { steps, cluster = '', workload = 'operations-per-second: 10', seconds }: Case,
  more = '',
) {
  const [, length = '0', unit] = /^for: (\d+)(s|m),/.exec(steps[0]) ?? [];
  return parseScenario(`duration: ${seconds ?? Number(length) * (unit === 'm' ? 60 : 1) + 5}s
cluster: {${cluster}}
workload: {${workload}}
timeline: [{at: 2s, ${steps.join('}, {')}}]
${more}`);
}

const nameOf = ({ steps, cluster, workload }: Case): string =>
  [steps.join('; '), cluster, workload].filter(Boolean).join(' | ');

it('the table has every kind of fault', () => {
  const text = tolerated.flatMap(({ steps }) => steps).join('\n');
  expect(faultKeys.filter((key) => !new RegExp(`(^|, )${key}: `, 'm').test(text))).toEqual([]);
});

describe('a fault that the cluster tolerates raises no alarm', () => {
  it.each(tolerated.map((one) => [nameOf(one), one] as const))('%s', async (_, one) => {
    const { violation, injections } = await runScenario(scenarioOf(one), { seed: 1 });
    expect(violation).toBeNull();
    expect(injections).not.toEqual([]);
  });
});

describe.each(Object.entries(beyondPremises))('a fault beyond the premises violates %s', (checker, all) => {
  it.each(all.map((one) => [nameOf(one), one] as const))('%s', async (_, one) => {
    const result = await runScenario(scenarioOf(one), { seed: 1 });
    expect(result).toMatchObject({ verdict: 'violated', violation: { checker } });
  });
});

it('a recovery that is too slow is still reported after more failures than fit into its limit', async () => {
  // The process restarts a second after its last throw.
  const scenario = scenarioOf(
    { steps: ['state-machine: {on: all, throw: 3}'], cluster: 'replicas: 1', seconds: 20 },
    'expect: {recovery-within: 500ms}',
  );
  expect((await runScenario(scenario, { seed: 1 })).violation).toMatchObject({ checker: 'recovery-within' });
});

describe.each([
  'for: 2s, clock: {on: all, offset: 1h}',
  'for: 2s, disk: {on: all, latency: 1h}',
  'disk: {on: all, fail: write, times: 1000}',
])("a user's correct code is not blamed with %s", (step) => {
  const options = { scenario: scenarioOf({ steps: [step] }), runs: 1, seed: 1, timeMs: 600_000 };
  const stateMachine = () => ({ apply: (amount: number) => amount, query() {} });

  it('by underFaults', async () => {
    expect(await underFaults({ ...options, stateMachine, commands: fc.nat(5) })).toMatchObject({ faults: 1 });
  });

  it('by simulate', async () => {
    const result = await simulate({ ...options, stateMachine, commands: fc.nat(5) }, (cluster) =>
      cluster.sleep(5_000),
    );
    expect(result).toMatchObject({ faults: 1 });
  });

  it('by serviceUnderFaults', async () => {
    const test = serviceUnderFaults({
      ...options,
      app: ({ kv }) => kv.put('only', 1),
      faults: [],
      html: false,
    });
    await expect(test).resolves.toBeDefined();
  });
});
