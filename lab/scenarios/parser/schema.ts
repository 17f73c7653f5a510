import { z } from 'zod';
import {
  bandwidth,
  duration,
  durationRange,
  flag,
  integer,
  keyword,
  percentage,
  section,
  size,
} from '../../model/scenario/settings.ts';
import { step } from './fault-settings.ts';
import { withFeatureSettings } from './feature-settings.ts';
import { links } from './network-settings.ts';
import { options } from './option-settings.ts';

export const clusterSettings = withFeatureSettings('cluster', {
  replicas: integer(1, 15)
    .default(3)
    .describe('The number of replicas that bootstrap the cluster. Their ids are n1, n2, ...'),
  spares: integer(0, 15)
    .default(0)
    .describe(
      'The number of extra machines that a timeline step can add to the cluster. Their ids follow those of the replicas.',
    ),
  groups: integer(1, 16)
    .default(1)
    .describe(
      'The number of Raft groups. With more than one, each process is a `RaftHost` with a replica of every group, unless `workload.placement` spreads them. Selectors such as `leader` refer to the first group. Every second group gets the full `workload`; the others get a request only every few seconds.',
    ),
  'deletes-logs': flag()
    .default(true)
    .describe(
      "Whether the storage has the optional `deleteLog` method. Without it, a host empties a removed group's log instead.",
    ),
  backend: keyword(['files', 'level']).default('files').describe('The storage backend for the log.'),
  codec: keyword(['none', 'gzip', 'zstd']).default('none').describe('The compression codec for log blocks.'),
  shards: integer(1, 64)
    .default(1)
    .describe('The number of storage shards over which the groups are spread.'),
  segment: size('512B')
    .prefault('64MiB')
    .describe('The size of a log segment file in the `files` backend. Only entire segments are deleted.'),
  scrub: duration({ positive: false })
    .prefault('60m')
    .describe(
      'The time before the first scrub and between scrubs. A scrub reads the entire log to detect corruption. `0s` disables scrubs.',
    ),
  reserve: size()
    .prefault('64KiB')
    .describe(
      'A replica stops accepting entries when its disk has less free space than this. `0B` disables the reserve.',
    ),
  'election-timeout': durationRange()
    .prefault('500ms..1s')
    .describe('The range from which each election timeout is sampled.'),
  heartbeat: duration({ positive: true })
    .prefault('100ms')
    .describe('The interval between heartbeats; at most half of the shortest election timeout.'),
  'apply-latency': durationRange()
    .prefault('0ms')
    .describe('The time that the state machine takes to apply a command, sampled for each command.'),
  'clock-drift': percentage()
    .optional()
    .describe(
      'The bound on clock drift that the replicas are configured with. Setting it allows lease reads.',
    ),
  snapshots: section({
    entries: integer(1, 1_000_000_000)
      .default(10_000)
      .describe(
        'A replica takes a snapshot whenever it applies an entry whose index is a multiple of this number.',
      ),
    'keep-entries': integer(0, 1_000_000_000)
      .default(1_000)
      .describe('The number of entries before a snapshot that stay in the log, for lagging followers.'),
    chunk: size('1B')
      .prefault('256KiB')
      .describe('The size of the chunks in which a leader sends a snapshot.'),
    'bytes-per-second': integer(0, 1_000_000_000)
      .default(0)
      .describe(
        'The rate limit on the snapshot data that a leader sends to all followers combined. 0 means no limit.',
      ),
  })
    .transform(({ entries, chunk, ...rest }) => ({
      entries,
      keepEntries: rest['keep-entries'],
      chunkBytes: chunk,
      bytesPerSecond: rest['bytes-per-second'],
    }))
    .prefault({})
    .describe('When the log is compacted, and how snapshots are transferred.'),
  sessions: section({
    max: integer(1, 1_000_000)
      .default(10_000)
      .describe('The maximum number of sessions. Opening one more evicts the least recently active session.'),
    timeout: duration({ positive: true, least: '1s' })
      .prefault('60m')
      .describe('A session expires after being unused for this long.'),
    'result-bytes': size('1B')
      .prefault('64MiB')
      .describe('The maximum total size of the results cached for retries.'),
  })
    .transform(({ max, timeout, 'result-bytes': resultBytesMax }) => ({
      max,
      timeoutMs: timeout,
      resultBytesMax,
    }))
    .prefault({})
    .describe('The limits on client sessions. They apply to a workload with `sessions`.'),
  limits: section({
    message: size('1B').prefault('256KiB').describe('The maximum size of the entries in one message.'),
    'window-messages': integer(1, 1_000_000)
      .default(64)
      .describe('The maximum number of messages in flight to one follower.'),
    window: size('1B')
      .prefault('4MiB')
      .describe('The maximum size of the entries in flight to one follower.'),
    uncommitted: size('1B').prefault('64MiB').describe("The maximum size of a leader's uncommitted entries."),
    'disk-backlog': size('1B')
      .prefault('64MiB')
      .describe('The maximum size of the entries waiting to be written to the local disk.'),
    cache: size().prefault('16MiB').describe('The size of the in-memory cache of recent entries.'),
    apply: size('1B')
      .prefault('1MiB')
      .describe('The maximum size of the entries passed to the state machine in one batch.'),
    'pending-requests': integer(1, 10_000_000)
      .default(65_536)
      .describe('The maximum number of pending requests on one replica.'),
    'request-weight': size('1B')
      .optional()
      .describe(
        'The option `requestWeightMax`. Every second simulated replica gets twice as much, so that a leader refuses what its follower has taken.',
      ),
  })
    .transform((limits) => ({
      messageBytes: limits.message,
      windowMessages: limits['window-messages'],
      windowBytes: limits.window,
      uncommittedBytes: limits.uncommitted,
      diskBacklogBytes: limits['disk-backlog'],
      cacheBytes: limits.cache,
      applyBytes: limits.apply,
      pendingRequests: limits['pending-requests'],
      ...(limits['request-weight'] !== undefined && { requestWeight: limits['request-weight'] }),
    }))
    .prefault({})
    .describe("The limits on a replica's memory use."),
  options,
});

export const networkSettings = withFeatureSettings('network', {
  latency: durationRange().prefault('1ms..5ms').describe('The one-way latency, sampled for each message.'),
  loss: percentage().prefault('0%').describe('The percentage of messages that are dropped.'),
  duplicate: percentage().prefault('0%').describe('The percentage of messages that are duplicated.'),
  bandwidth: bandwidth()
    .optional()
    .describe('The bandwidth of each link, such as `100Mbps` or `2MiB/s`. Default: no limit.'),
  links,
});

export const workloadSettings = withFeatureSettings('workload', {
  kind: keyword(['kv'])
    .default('kv')
    .describe('The kind of workload. `kv` clients read, write and compare-and-set keys.'),
  clients: integer(1, 1000).default(5).describe('The number of concurrent clients.'),
  'operations-per-second': integer(1, 100_000)
    .default(100)
    .describe('The combined request rate of all clients.'),
  keys: integer(1, 10_000)
    .default(5)
    .describe('The number of keys. Fewer keys cause more conflicts, which makes the checks more sensitive.'),
  'value-size': size()
    .refine((bytes) => bytes <= 64 * 1024, { error: 'a size of at most 64KiB' })
    .optional()
    .describe(
      'Each write carries this much text that compresses as JSON does. Set it to the size of your own commands before you compare `cluster.codec`. Default: none, so a write has a few bytes.',
    ),
  mix: section({
    read: integer(0, 1000).default(0),
    write: integer(0, 1000).default(0),
    cas: integer(0, 1000).default(0),
  })
    .refine((mix) => mix.read + mix.write + mix.cas > 0, { error: 'at least one weight above 0' })
    .prefault({ read: 4, write: 4, cas: 2 })
    .describe('The relative weights of the kinds of operation. An omitted kind does not occur.'),
  reads: keyword(['linearizable', 'lease'])
    .default('linearizable')
    .describe('The consistency mode that clients request for reads. `lease` requires `cluster.clock-drift`.'),
  'reads-at': keyword(['served', 'each', 'all'])
    .default('served')
    .describe(
      'Which replica a client reads from: the one that last served it (`served`), or each in turn (`each`). `all` is like `each`, and also reads from all other replicas at once whenever a write is acknowledged by a different replica than the previous write. With `writes-at: each` that happens after every write; writes of `outside` clients never trigger it.',
    ),
  'writes-at': keyword(['served', 'each'])
    .default('served')
    .describe(
      'Which replica a client writes to: the one that last served it (`served`), or each in turn (`each`). A follower forwards the write to the leader.',
    ),
  outside: keyword(['none', 'half', 'all'])
    .default('none')
    .describe(
      'Which clients run as separate processes and use `kontiki/client`, which chooses replicas itself. Each is located next to one machine and shares its network links.',
    ),
  'local-reads': flag()
    .default(false)
    .describe(
      'Half of the reads of the `outside` clients have `local` consistency. These reads need not be linearizable, but must never go backwards for one client.',
    ),
  'long-queries': keyword(['none', 'some', 'all'])
    .default('none')
    .describe(
      'Which queries the simulated state machine declares with the hook `longQueries`. An `outside` client must not resend them while their replica is running.',
    ),
  quiet: section({
    at: duration({ positive: false }).describe(
      'When the read-only period starts, measured from the election of the first leader.',
    ),
    for: duration({ positive: true }).describe('How long the read-only period lasts.'),
    every: duration({ positive: true })
      .optional()
      .describe(
        'The interval between the starts of consecutive read-only periods. Default: a single period.',
      ),
  })
    .transform((quiet) => ({ atMs: quiet.at, forMs: quiet.for, everyMs: quiet.every ?? null }))
    .optional()
    .describe('A period in which clients only read, so that no new entries are appended.'),
  timeout: duration({ positive: true })
    .prefault('2s')
    .describe(
      'The client timeout. After it, a write or compare-and-set counts as having an unknown outcome, and a read as failed.',
    ),
  'lost-answers': percentage()
    .prefault('0%')
    .describe(
      'The percentage of responses that are lost on the way to the client, which then waits until its timeout.',
    ),
  sessions: flag()
    .default(false)
    .describe(
      'Each client writes in a session, and retries a write after `timeout` until it gets a response.',
    ),
  overload: section({
    at: duration({ positive: false }).describe(
      'When the overload starts, measured from the election of the first leader.',
    ),
    for: duration({ positive: true }).describe('How long the overload lasts.'),
    'operations-per-second': integer(1, 100_000).describe(
      'The rate of extra operations, on top of those of the regular clients.',
    ),
  })
    .transform((overload) => ({
      atMs: overload.at,
      forMs: overload.for,
      operationsPerSecond: overload['operations-per-second'],
    }))
    .optional()
    .describe(
      'A period of extra load. Extra clients arrive at a fixed rate, regardless of how many are still waiting. Each tries one operation, and gives up if it is refused as overloaded.',
    ),
});

/**
 * The schemas of the top-level sections of a scenario file, with their defaults. The keys are those used in
 * the file.
 */
export const sections = {
  name: z
    .string({ error: 'a name as text; put a number in quotes' })
    .refine((name) => name.trim() !== '' && !/[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/u.test(name), {
      error: 'a name on one line, without control characters',
    })
    .max(64, { error: 'a name of at most 64 characters' })
    .optional()
    .describe('The name shown in reports. Default: the file name without its extension.'),

  description: z
    .string({ error: 'a string' })
    .nullable()
    .default('')
    .transform((description) => description ?? '')
    .describe('What the scenario demonstrates, in a sentence or two.'),

  cluster: section(clusterSettings)
    .transform((cluster) => {
      const {
        'election-timeout': electionTimeout,
        heartbeat: heartbeatMs,
        'apply-latency': applyLatency,
        'clock-drift': clockDrift,
        segment,
        scrub: scrubIntervalMs,
        reserve,
        'deletes-logs': deletesLogs,
        ...rest
      } = cluster;
      const clockDriftPerMille = clockDrift ?? null;
      const storage = { segmentBytes: segment, scrubIntervalMs, reserveBytes: reserve };
      return {
        ...rest,
        ...storage,
        ...(deletesLogs ? {} : { deletesLogs }),
        electionTimeout,
        heartbeatMs,
        applyLatency,
        clockDriftPerMille,
      };
    })
    .prefault({})
    .describe('The replicas and their configuration.'),

  network: section(networkSettings)
    .transform(({ latency, loss, duplicate, bandwidth, ...rest }) => ({
      ...rest,
      latency,
      lossPerMille: loss,
      duplicatePerMille: duplicate,
      bytesPerSecond: bandwidth ?? null,
    }))
    .prefault({})
    .describe('The baseline behaviour of the links between replicas. Faults degrade it.'),

  disk: section({
    latency: durationRange().prefault('1ms..2ms').describe('The latency of each write and each sync.'),
  })
    .prefault({})
    .describe("The baseline behaviour of the replicas' disks."),

  workload: section(workloadSettings)
    .transform(
      ({
        timeout: timeoutMs,
        overload,
        quiet,
        'reads-at': readsAt,
        'writes-at': writesAt,
        'local-reads': localReads,
        'long-queries': longQueries,
        'value-size': valueBytes,
        ...rest
      }) => {
        const {
          'operations-per-second': operationsPerSecond,
          'lost-answers': lostAnswersPerMille,
          ...workload
        } = rest;
        return {
          ...workload,
          operationsPerSecond,
          lostAnswersPerMille,
          timeoutMs,
          overload: overload ?? null,
          quiet: quiet ?? null,
          readsAt,
          writesAt,
          ...(localReads ? { localReads } : {}),
          ...(valueBytes ? { valueBytes } : {}),
          ...(longQueries === 'none' ? {} : { longQueries }),
        };
      },
    )
    .prefault({})
    .describe('The load that clients generate during the run.'),

  duration: duration({ positive: true }).describe(
    'How long the clients run, measured from the election of the first leader.',
  ),

  timeline: z
    .array(step, { error: 'a list of steps, each starting with a dash and `at`' })
    .default([])
    .describe('The faults to inject, each with its start time.'),

  expect: section({
    'new-leader-within': duration({ positive: true })
      .optional()
      .describe(
        'The maximum time from a fault that stops the leader, or separates it from a majority, until that majority has a leader in a higher term.',
      ),
    'step-down-within': duration({ positive: true })
      .optional()
      .describe('The maximum time from cutting a leader off from the majority until it steps down.'),
    'recovery-within': duration({ positive: true })
      .prefault('10s')
      .describe(
        'The maximum time from the end of the last fault until operations succeed and all replicas agree.',
      ),
    'unavailable-at-most': duration({ positive: true })
      .optional()
      .describe('The maximum time for which clients may wait with no operation being acknowledged.'),
    'settles-within': duration({ positive: true })
      .optional()
      .describe(
        'The maximum time that the cluster may take, after each fault starts or ends, to have one leader that serves clients. That replica must then remain leader until the next fault starts or ends, or the run ends.',
      ),
    'storage-reopened': flag()
      .default(false)
      .describe('Every replica affected by a disk fault must reopen its storage.'),
    'steps-aside': flag()
      .default(false)
      .describe(
        'Every replica whose disk is filled by a fault must stop accepting entries before any of its writes fails.',
      ),
    'damage-repaired': flag()
      .default(false)
      .describe(
        'Damage must be detected in at least one log, and by the end every damaged log must again hold the entries that it acknowledged.',
      ),
    'stale-read': flag()
      .default(false)
      .describe('At least one lease read must be stale, because a clock drifted beyond the declared bound.'),
    'snapshot-resumed': flag()
      .default(false)
      .describe('At least one snapshot transfer that lost its leader must resume where it stopped.'),
    'memory-bounded': flag()
      .default(false)
      .describe('No replica may ever hold more in memory than its limits allow.'),
    telemetry: flag()
      .default(false)
      .describe(
        'Gives the replicas a logger, subscribes to their diagnostics channels, and checks both. Only in the simulator.',
      ),
    'overload-refused': flag()
      .default(false)
      .describe(
        'During `workload.overload`, some of the extra operations must be refused as overloaded, and some must be acknowledged.',
      ),
    'rate-recovers': flag()
      .default(false)
      .describe(
        'If the rate of `workload.overload` or `workload.service.load` was served before the faults, it must be served again within two timeouts of their end. Only in the simulator.',
      ),
    'majority-serves-within': duration({ positive: true })
      .optional()
      .describe(
        'Keeps the faults without `for` after the others have ended, under a light load. After at most this long, a healthy majority must serve every call, and keep its leader. Only in the simulator.',
      ),
    'refusals-have-causes': flag()
      .default(false)
      .describe(
        'A call may fail with `Overloaded`, `SQLITE_FULL` or `SQLITE_BUSY`, and a member may be unready, only for a documented cause. Only in the simulator.',
      ),
    'membership-within': duration({ positive: true })
      .optional()
      .describe('The maximum time from requesting a membership change until it completes. Default: 20s.'),
    'log-at-most': integer(1, 1_000_000_000)
      .optional()
      .describe("The maximum number of entries in each replica's log, at any time."),
    'events-at-most': integer(1, 1_000_000_000)
      .optional()
      .describe(
        'The number of simulator events after which the run fails as a livelock. It has no effect on real processes.',
      ),
    'disk-at-most': size()
      .optional()
      .describe('The maximum disk use of each replica, checked when its log is compacted.'),
  })
    .transform((expect) => ({
      newLeaderWithinMs: expect['new-leader-within'] ?? null,
      stepDownWithinMs: expect['step-down-within'] ?? null,
      recoveryWithinMs: expect['recovery-within'],
      unavailableAtMostMs: expect['unavailable-at-most'] ?? null,
      settlesWithinMs: expect['settles-within'] ?? null,
      storageReopened: expect['storage-reopened'],
      stepsAside: expect['steps-aside'],
      damageRepaired: expect['damage-repaired'],
      staleRead: expect['stale-read'],
      snapshotResumed: expect['snapshot-resumed'],
      memoryBounded: expect['memory-bounded'],
      ...(expect.telemetry ? { telemetry: true } : {}),
      overloadRefused: expect['overload-refused'],
      ...(expect['rate-recovers'] ? { rateRecovers: true as const } : {}),
      ...(expect['majority-serves-within'] && { majorityServesWithinMs: expect['majority-serves-within'] }),
      ...(expect['refusals-have-causes'] ? { refusalsHaveCauses: true as const } : {}),
      membershipWithinMs: expect['membership-within'] ?? null,
      logAtMost: expect['log-at-most'] ?? null,
      ...(expect['events-at-most'] === undefined ? {} : { eventsAtMost: expect['events-at-most'] }),
      diskAtMostBytes: expect['disk-at-most'] ?? null,
    }))
    .prefault({})
    .describe(
      'Additional requirements that the run must meet. Safety is always checked and need not be listed.',
    ),
};

/** The schema of a complete scenario file. */
export const scenarioSchema = section(sections).meta({
  title: 'Kontiki scenario',
  description:
    'A cluster, its clients, the faults to inject, and the expectations that must hold despite them.',
});
