import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { idsUpTo } from '../../../lab/model/scenario/checks/membership-checks.ts';
import type { Fault, Scenario } from '../../../lab/model/scenario/scenario.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';

const folder = new URL('../../../scenarios/', import.meta.url);
const files = readdirSync(folder).filter((name) => name.endsWith('.yaml'));
const textOf = (file: string): string => readFileSync(new URL(file, folder), 'utf8');
const shipped = (name: string): Scenario =>
  parseScenario({ text: textOf(`${name}.yaml`), file: `scenarios/${name}.yaml` });

describe('every built-in scenario', () => {
  it.each(files)(
    '%s is valid, is named like its file, and has a description, a comment that links the JSON Schema, and a limit on unavailability',
    (file) => {
      const text = textOf(file);
      const scenario = parseScenario({ text, file });
      expect(`${scenario.name}.yaml`).toBe(file);
      expect(scenario.description).not.toBe('');
      expect(text).toMatch(/^# yaml-language-server: \$schema=\.\.\/schema\/scenario\.schema\.json\n#\n# \S/);
      expect(scenario.expect.unavailableAtMostMs).not.toBeNull();
    },
  );
});

describe('the basic scenarios', () => {
  it('the `baseline` scenario has no faults', () => {
    expect(shipped('baseline').timeline).toEqual([]);
  });

  it('the `partition-leader` scenario isolates the leader of three replicas for 30 s, and expects a new leader within 2 s', () => {
    const { cluster, timeline, expect: bounds } = shipped('partition-leader');
    expect(cluster.replicas).toBe(3);
    expect(timeline).toMatchObject([
      { forMs: 30_000, fault: { kind: 'partition', on: { kind: 'leader' }, direction: 'both' } },
    ]);
    expect(bounds.newLeaderWithinMs).toBe(2000);
    expect(bounds.stepDownWithinMs).not.toBeNull();
  });

  it('the `persist-failure` scenario fails one disk write on a follower and one on the leader, and expects both to reopen their storage', () => {
    const { cluster, timeline, expect: bounds } = shipped('persist-failure');
    expect(cluster.replicas).toBe(3);
    expect(timeline.map(({ fault }) => fault)).toEqual([
      { kind: 'disk', on: { kind: 'followers', count: 1 }, how: 'fails', operation: 'write', times: 1 },
      { kind: 'disk', on: { kind: 'leader' }, how: 'fails', operation: 'write', times: 1 },
    ]);
    expect(bounds.storageReopened).toBe(true);
  });

  it('the `clock-skew` scenario shifts a clock in a cluster of two by more than 500 ms for 10 s, forwards and backwards', () => {
    const { cluster, timeline } = shipped('clock-skew');
    expect(cluster.replicas).toBe(2);
    for (const step of timeline) expect(step).toMatchObject({ forMs: 10_000, fault: { kind: 'clock' } });
    const offsets = timeline.flatMap(({ fault }) => (fault.kind === 'clock' ? [fault.offsetMs] : []));
    expect(offsets.some((offset) => offset > 500)).toBe(true);
    expect(offsets.some((offset) => offset < -500)).toBe(true);
  });
});

describe('the network scenarios', () => {
  it.each(['bridge', 'ring'])(
    'the `%s` scenario keeps its partition until the end of the run, and pauses the leader meanwhile',
    (name) => {
      const { timeline, expect: bounds } = shipped(name);
      expect(timeline).toContainEqual(
        expect.objectContaining({ forMs: null, fault: expect.objectContaining({ shape: name }) }),
      );
      expect(timeline).toContainEqual(
        expect.objectContaining({ fault: { kind: 'pause', on: { kind: 'leader' } } }),
      );
      expect(bounds.settlesWithinMs).not.toBeNull();
    },
  );

  it('the `one-way` scenario drops the incoming and then the outgoing messages of the leader, and leaves two links cut in one direction until the run ends', () => {
    const { timeline, expect: bounds } = shipped('one-way');
    const cuts = timeline.map(({ forMs, fault }) =>
      fault.kind === 'partition' && fault.shape === 'cut-off'
        ? `${fault.direction} ${fault.from?.kind ?? 'all'} ${forMs === null ? 'to the end' : ''}`.trim()
        : fault.kind,
    );
    expect(cuts).toEqual([
      'incoming all',
      'outgoing all',
      'outgoing followers to the end',
      'incoming followers to the end',
    ]);
    expect(bounds.settlesWithinMs).not.toBeNull();
  });
});

describe('the disk scenarios', () => {
  const describeFaults = (name: string): string[] =>
    shipped(name).timeline.map(({ fault }) => {
      const [how, on] = fault.kind === 'disk' ? [fault.how, fault.on.kind] : [fault.kind, ''];
      const operation = fault.kind === 'disk' && fault.how === 'fails' ? `${fault.operation} ` : '';
      return `${operation}${how} ${on}`.trim();
    });

  it('the `power-cut` scenario simulates power loss on all replicas 100 times, with time to elect a leader in between', () => {
    const { timeline, cluster } = shipped('power-cut');
    expect(timeline).toHaveLength(100);
    for (const { fault } of timeline)
      expect(fault).toEqual({ kind: 'crash', on: { kind: 'all' }, power: true });
    const gaps = timeline.slice(1).map(({ atMs }, at) => atMs - (timeline[at]?.atMs ?? 0));
    expect(Math.min(...gaps)).toBeGreaterThan(2 * cluster.electionTimeout.toMs);
  });

  it.each([
    { name: 'bit-rot', what: 'blocks', scrubbed: ['n2', 'n5'] },
    { name: 'snapshot-rot', what: 'snapshots', scrubbed: [] },
  ])(
    'the $name scenario corrupts the stored $what of every replica, and follows each corruption with a restart or a background integrity check that detects it',
    ({ name, what, scrubbed }) => {
      const { timeline, cluster, durationMs, expect: bounds } = shipped(name);
      const foundByScrub: string[] = [];
      const corrupted = timeline.flatMap(({ atMs, fault }) =>
        fault.kind === 'disk' && fault.how === 'rots' && fault.what === what && fault.on.kind === 'ids'
          ? fault.on.ids.map((id) => ({ id, atMs }))
          : [],
      );
      expect(new Set(corrupted.map(({ id }) => id)).size).toBe(cluster.replicas);
      for (const { id, atMs } of corrupted) {
        const openedAfter = timeline.some(
          ({ atMs: crashedAtMs, forMs, fault }) =>
            fault.kind === 'crash' &&
            fault.on.kind === 'ids' &&
            fault.on.ids.includes(id) &&
            crashedAtMs + (forMs ?? 0) > atMs,
        );
        if (openedAfter) continue;
        foundByScrub.push(id);
        expect(atMs + cluster.scrubIntervalMs).toBeLessThan(durationMs);
      }
      expect(foundByScrub).toEqual(scrubbed);
      expect(bounds.damageRepaired).toBe(true);
    },
  );

  it('the `lost-hard-state` scenario destroys the stored term and vote, the identity or the log database of a minority at a time, and restarts those replicas', () => {
    const { timeline, cluster, expect: bounds } = shipped('lost-hard-state');
    const lost = timeline.flatMap(({ atMs, fault }) =>
      fault.kind === 'disk' && fault.how === 'rots' && fault.places === 'all' && fault.on.kind === 'ids'
        ? [{ atMs, what: fault.what, ids: fault.on.ids }]
        : [],
    );
    expect(lost.map(({ what, ids }) => `${what} ${ids.length}`)).toEqual([
      'blocks 1',
      'hard-state 1',
      'hard-state 2',
      'blocks 2',
      'identity 1',
    ]);
    for (const { atMs, ids } of lost) {
      expect(ids.length).toBeLessThan(cluster.replicas / 2);
      const isStarted = timeline.some(
        ({ atMs: crashedAtMs, forMs, fault }) =>
          fault.kind === 'crash' &&
          fault.on.kind === 'ids' &&
          ids.every((id) => fault.on.kind === 'ids' && fault.on.ids.includes(id)) &&
          crashedAtMs + (forMs ?? 0) > atMs,
      );
      expect([ids, isStarted]).toEqual([ids, true]);
    }
    expect(cluster.backend).toBe('level');
    expect(bounds.damageRepaired).toBe(true);
  });

  it('the `disk-full` and `disk-full-at-once` scenarios fill and then free the disks of a follower, the leader, and all replicas', () => {
    for (const name of ['disk-full', 'disk-full-at-once']) {
      expect(describeFaults(name)).toEqual(['fills followers', 'fills leader', 'fills all']);
      for (const { forMs } of shipped(name).timeline) expect(forMs).not.toBeNull();
    }
    const { cluster, timeline, expect: nearly } = shipped('disk-full');
    for (const { fault } of timeline) {
      const left = fault.kind === 'disk' && fault.how === 'fills' ? fault.bytesLeft : 0;
      expect([left > 0, left < cluster.reserveBytes]).toEqual([true, true]);
    }
    expect(nearly.stepsAside).toBe(true);
    // In a shorter fault, a replica that keeps accepting entries would pass too, because the writes would fit
    // in a quarter of the reserve.
    for (const { forMs } of timeline.slice(0, 2)) expect(forMs).toBeGreaterThanOrEqual(16_000);
    const { expect: atOnce } = shipped('disk-full-at-once');
    expect([atOnce.storageReopened, atOnce.newLeaderWithinMs !== null]).toEqual([true, true]);
  });

  it('the `disk-errors` scenario fails reads, writes and syncs on the leader and on followers in turn', () => {
    expect(describeFaults('disk-errors')).toEqual([
      'write fails leader',
      'sync fails followers',
      'sync fails leader',
      'write fails followers',
      'read fails leader',
      'read fails followers',
      'sync fails all',
    ]);
    expect(shipped('disk-errors').expect.storageReopened).toBe(true);
  });
});

describe('the overload scenario', () => {
  it('generates several times the load that the memory limits allow, with a slow follower and a hanging disk', () => {
    const { cluster, network, workload, timeline, expect: bounds } = shipped('overload');
    const { overload } = workload;
    // The capacity is one full set of uncommitted entries, of at least 32 bytes each, per round trip.
    const roundTripMs = network.latency.fromMs * 2;
    const capacity = (cluster.limits.uncommittedBytes / 32 / roundTripMs) * 1000;
    expect(overload?.operationsPerSecond).toBeGreaterThan(capacity * 3);
    const faultKinds = timeline.map(({ fault }) => (fault.kind === 'disk' ? fault.how : fault.kind));
    expect(faultKinds).toEqual(['slows', 'network', 'hangs']);
    expect([bounds.memoryBounded, bounds.overloadRefused]).toEqual([true, true]);
  });
});

describe('the membership and snapshot scenarios', () => {
  const changes = (name: string): readonly Fault[] => shipped(name).timeline.map(({ fault }) => fault);

  it('the `rolling-replacement` scenario replaces every initial member, one by one', () => {
    const { cluster } = shipped('rolling-replacement');
    const replaced = changes('rolling-replacement').flatMap((fault) =>
      fault.kind === 'membership' ? fault.replace : [],
    );
    expect(replaced.map(({ id }) => id)).toEqual(idsUpTo(cluster.replicas));
  });

  it('the `grow-and-shrink` scenario grows the cluster to five members, and shrinks it to one', () => {
    let members = idsUpTo(shipped('grow-and-shrink').cluster.replicas);
    const sizes = changes('grow-and-shrink').flatMap((fault) => {
      if (fault.kind !== 'membership') return [];
      const { add, addLearners, remove } = fault;
      const left = remove?.kind === 'ids' ? remove.ids : [];
      members = [...members, ...add, ...addLearners].filter((id) => !left.includes(id));
      return [members.length];
    });
    expect([Math.max(...sizes), sizes.at(-1)]).toEqual([5, 1]);
  });

  it('the `remove-leader` scenario removes the current leader', () => {
    expect(changes('remove-leader')).toContainEqual(
      expect.objectContaining({ kind: 'membership', remove: { kind: 'leader' } }),
    );
  });

  it.each([
    ['wiped-follower', { kind: 'followers', count: 1 }],
    ['wiped-leader', { kind: 'leader' }],
    ['two-of-five-wiped', { kind: 'ids', ids: ['n2'] }],
  ])('the `%s` scenario wipes the disk of the replica selected by %j', (name, on) => {
    expect(changes(name)).toContainEqual({ kind: 'wipe', on });
  });

  it('the `snapshot-catch-up` scenario isolates a follower until it needs a snapshot, then degrades its link and disrupts the leader three times', () => {
    const { timeline, cluster, workload } = shipped('snapshot-catch-up');
    const [isolation, link] = timeline;
    expect(isolation?.fault).toMatchObject({ kind: 'partition', on: { kind: 'ids', ids: ['n3'] } });
    const missed = ((isolation?.forMs ?? 0) / 1000) * workload.operationsPerSecond;
    expect(missed).toBeGreaterThan(2 * (cluster.snapshots.entries + cluster.snapshots.keepEntries));
    expect(link?.fault).toMatchObject({ kind: 'network', on: { kind: 'ids', ids: ['n3'] } });
    const during = timeline.filter(({ atMs }) => atMs > (link?.atMs ?? 0));
    expect(during.filter(({ fault }) => 'on' in fault && fault.on.kind === 'leader')).toHaveLength(3);
  });

  it('the `compaction-hour` scenario runs for an hour, and limits the log length to far fewer entries than are written', () => {
    const { durationMs, workload, expect: bounds } = shipped('compaction-hour');
    expect(durationMs).toBe(3_600_000);
    const entries = (durationMs / 1000) * workload.operationsPerSecond;
    expect(entries / (bounds.logAtMost ?? entries)).toBeGreaterThan(10);
    expect(bounds.diskAtMostBytes).not.toBeNull();
  });
});

it('the `any-replica` scenario sends writes to every replica over lossy links, and injects faults into leaders and followers', () => {
  const { cluster, network, workload, timeline } = shipped('any-replica');
  expect(workload.writesAt).toBe('each');
  expect(Math.min(network.lossPerMille, network.duplicatePerMille)).toBeGreaterThan(0);
  // Followers must remain to forward commands while one replica is down.
  expect(cluster.replicas).toBeGreaterThan(3);
  const injected = timeline.flatMap(({ fault }) => ('on' in fault ? [`${fault.kind} ${fault.on.kind}`] : []));
  for (const fault of ['partition leader', 'pause leader', 'crash leader', 'crash followers']) {
    expect(injected).toContain(fault);
  }
});

describe('the client session scenarios', () => {
  it('the `exactly-once` scenario drops responses to clients, disrupts leaders, and isolates a follower until it needs a snapshot', () => {
    const { cluster, workload, timeline } = shipped('exactly-once');
    expect(workload.sessions).toBe(true);
    expect(workload.lostAnswersPerMille).toBeGreaterThan(0);
    // The client timeout must be short enough that clients retry while there is no leader.
    expect(workload.timeoutMs).toBeLessThan(cluster.electionTimeout.fromMs);
    const [isolation] = timeline;
    expect(isolation?.fault).toMatchObject({ kind: 'partition', on: { kind: 'ids', ids: ['n3'] } });
    const { read, write, cas } = workload.mix;
    const writesPerSecond = (workload.operationsPerSecond * (write + cas)) / (read + write + cas);
    const missed = ((isolation?.forMs ?? 0) / 1000) * writesPerSecond;
    expect(missed).toBeGreaterThan(2 * (cluster.snapshots.entries + cluster.snapshots.keepEntries));
    // Each of the other replicas crashes later, so that every quorum then needs n3.
    const crashed = timeline.flatMap(({ fault }) =>
      fault.kind === 'crash' && fault.on.kind === 'ids' ? fault.on.ids : [],
    );
    expect(crashed).toEqual(['n1', 'n2']);
  });
});

it('the `outside-clients` scenario replaces every member that its external clients first knew, and partitions some clients', () => {
  const { cluster, workload, timeline } = shipped('outside-clients');
  expect(workload.outside).toBe('all');
  // There must be a client next to each machine, so that a partition has clients on both sides.
  expect(workload.clients).toBeGreaterThanOrEqual(cluster.replicas + cluster.spares);
  const replaced = timeline.flatMap(({ fault }) => (fault.kind === 'membership' ? fault.replace : []));
  expect(replaced.map(({ id }) => id)).toEqual(idsUpTo(cluster.replicas));
  const injected = timeline.flatMap(({ fault }) => ('on' in fault ? [`${fault.kind} ${fault.on.kind}`] : []));
  for (const fault of ['partition leader', 'pause leader', 'crash leader']) expect(injected).toContain(fault);
  expect(timeline.some(({ fault }) => fault.kind === 'crash' && fault.moves)).toBe(true);
});

describe('the multi-group scenarios', () => {
  const injected = (name: string): string[] =>
    shipped(name).timeline.map(({ fault }) => (fault.kind === 'disk' ? fault.how : fault.kind));

  it('the `several-groups` scenario runs more than two Raft groups, injects a fault into each process, and uses crash, partition, pause and close faults', () => {
    const { cluster, timeline } = shipped('several-groups');
    expect(cluster.groups).toBeGreaterThan(2);
    const named = timeline.flatMap(({ fault }) =>
      'on' in fault && fault.on.kind === 'ids' ? fault.on.ids : [],
    );
    expect(named).toEqual(idsUpTo(cluster.replicas));
    expect(injected('several-groups')).toEqual(
      expect.arrayContaining(['crash', 'partition', 'pause', 'close']),
    );
  });

  it('the `shared-disk` scenario injects every kind of disk fault into a disk shared by several groups', () => {
    expect(shipped('shared-disk').cluster.groups).toBeGreaterThan(2);
    expect(new Set(injected('shared-disk'))).toEqual(
      new Set(['fails', 'hangs', 'slows', 'fills', 'rots', 'crash']),
    );
  });
});
