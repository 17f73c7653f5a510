// The words of Jepsen, Toxiproxy and Chaos Mesh, and others that people guess. None of them is an alias. Each only makes an
// error name the right setting, and show a line that works.
import type { Path } from '../../model/scenario/yaml-document.ts';

/** The right setting, a line that uses it, and the words that stand for it. */
type Entry = readonly [setting: string, line: string, words: string];

const step = (fault: string): string => `- {at: 5s, for: 10s, ${fault}}`;
const CRASH = step('crash: leader');
const PARTITION = step('partition: leader');
const LINKS = 'network: {links: [{on: n1, from: [n2, n3], latency: 35ms}]}';

const OF_CLUSTER: readonly Entry[] = [
  [
    '`cluster.replicas`',
    'cluster: {replicas: 5}',
    'nodes node-count replicas size servers voters pods instances',
  ],
  ['`cluster.election-timeout`', 'cluster: {election-timeout: 500ms..1s}', 'election-timeout election'],
  ['`cluster.heartbeat`', 'cluster: {heartbeat: 100ms}', 'heartbeat heartbeat-interval'],
  ['`network.links`', LINKS, 'links regions zones topology latencies sites datacenters proxies'],
];
const OF_NETWORK: readonly Entry[] = [
  [
    '`network.latency`, which is one-way',
    'network: {latency: 20ms..40ms}',
    'latency delay jitter rtt ping lag',
  ],
  ['`network.loss`', 'network: {loss: 1%}', 'loss drop packet-loss'],
  ['`network.bandwidth`, per second', 'network: {bandwidth: 1MiB}', 'bandwidth rate throttle'],
];
const OF_WORKLOAD: readonly Entry[] = [
  ['`workload.clients`', 'workload: {clients: 10}', 'clients concurrency threads workers'],
  [
    '`workload.operations-per-second`',
    'workload: {operations-per-second: 100}',
    'rate ops qps rps throughput load',
  ],
  ['`duration`, at the top of the file', 'duration: 60s', 'duration time-limit length run-time'],
];
const OF_FILE: readonly Entry[] = [
  [
    '`timeline`, a list of steps',
    'timeline: [{at: 5s, for: 10s, crash: leader}]',
    'nemesis nemeses faults chaos steps events toxics schedule experiments spec api-version kind metadata',
  ],
  [
    '`expect`',
    'expect: {unavailable-at-most: 2s}',
    'expectations assert assertions checks checker checkers slo',
  ],
];

const OF_FAULTS: readonly Entry[] = [
  ['`crash`', CRASH, 'crash kill pod-kill pod-failure container-kill sigkill terminate fail'],
  ['`crash`, whose process restarts after `for`', CRASH, 'restart reboot start bounce'],
  [
    '`for`, after which a fault ends by itself',
    PARTITION,
    'heal recover resume stop-partition duration until end',
  ],
  [
    '`crash` with `power`',
    step('crash: {on: leader, power: true}'),
    'power power-loss power-off power-cut lazyfs',
  ],
  ['`close`', step('close: leader'), 'stop shutdown sigterm drain'],
  ['`pause`', step('pause: leader'), 'pause freeze hang sigstop hammer-time gc-pause'],
  [
    '`partition`',
    PARTITION,
    'partition isolate split netsplit cut disconnect down blackhole timeout reset-peer start-partition',
  ],
  [
    '`network` with `latency`',
    step('network: {on: leader, latency: 50ms..150ms}'),
    'latency delay jitter lag slow netem packet toxic',
  ],
  ['`network` with `loss`', step('network: {on: leader, loss: 25%}'), 'loss drop packet-loss flaky toxicity'],
  ['`network` with `bandwidth`', step('network: {on: leader, bandwidth: 100KiB}'), 'bandwidth throttle rate'],
  ['`network` with `duplicate`', step('network: {on: leader, duplicate: 10%}'), 'duplicate'],
  [
    '`direction`',
    step('network: {on: leader, loss: 25%, direction: outgoing}'),
    'direction stream upstream downstream one-way',
  ],
  [
    '`clock` with `offset`',
    step('clock: {on: leader, offset: -10s}'),
    'clock skew clock-skew time-offset bump strobe shift',
  ],
  ['`clock` with `date`', step('clock: {on: leader, date: -365d}'), 'ntp wall-clock time-travel'],
  ['`clock` with `rate`', step('clock: {on: leader, rate: 1.05}'), 'drift clock-drift'],
  ['`disk` with `latency`', step('disk: {on: leader, latency: 100ms}'), 'io io-delay io-latency slow-disk'],
  ['`disk` with `full`', step('disk: {on: leader, full: true}'), 'disk-full disk-fill fill'],
  [
    '`disk` with `rot`',
    '- {at: 5s, disk: {on: one follower, rot: blocks}}',
    'corrupt corruption bitflip truncate file',
  ],
];
const OF_STEP: readonly Entry[] = [
  ['`at`', CRASH, 'at time after start-at offset'],
  [
    '`every` and `times`',
    '- {at: 5s, for: 2s, every: 10s, times: 3, crash: leader}',
    'repeat interval cron count scheduler',
  ],
  [
    "the fault's own key, whose value selects the replicas",
    CRASH,
    'on node nodes target targets selector mode action type fault nemesis kind f attributes',
  ],
];
const IN_FAULT: readonly Entry[] = [
  ['`on`', step('crash: {on: [n1, n2]}'), 'on node nodes selector mode source pods target targets'],
  ['`at` and `for` beside the fault, not inside it', CRASH, 'at for duration'],
];
const IN_NETWORK_FAULT: readonly Entry[] = [
  [
    '`on` and `from`',
    step('network: {on: n1, from: [n2, n3], latency: 100ms}'),
    'to target targets between destination',
  ],
];
const IN_DISK: readonly Entry[] = [['`latency`', step('disk: {on: leader, latency: 100ms}'), 'delay slow']];
const IN_STATE_MACHINE: readonly Entry[] = [
  ['`latency`', step('state-machine: {on: leader, latency: 100ms}'), 'delay slow'],
];
const IN_LINK: readonly Entry[] = [
  ['`on`, `from` and a one-way `latency`', LINKS, 'on to source target between nodes delay jitter rtt ping'],
];
const OF_EXPECT: readonly Entry[] = [
  ['`unavailable-at-most`', 'expect: {unavailable-at-most: 2s}', 'downtime max-downtime availability outage'],
  ['`new-leader-within`', 'expect: {new-leader-within: 2s}', 'failover failover-within election leader'],
  [
    'only bounds, because safety is always checked',
    'expect: {recovery-within: 5s}',
    'linearizable linearizability consistent no-data-loss',
  ],
];
const SELECTORS: readonly Entry[] = [
  ['`leader`', CRASH, 'primary primaries master'],
  ['`one follower`', step('crash: one follower'), 'secondary replica backup'],
  ['`one random`', step('crash: one random'), 'one any random'],
  ['`minority`', step('partition: minority'), 'halves random-halves split minority-third'],
  ['`ring`', '- {at: 5s, for: 10s, partition: ring}', 'majorities-ring'],
];
const DIRECTIONS: readonly Entry[] = [
  ['`outgoing`', step('network: {on: leader, loss: 25%, direction: outgoing}'), 'to upstream out egress'],
  ['`incoming`', step('network: {on: leader, loss: 25%, direction: incoming}'), 'from downstream in ingress'],
];

/** The entries for the keys of each mapping, by its path. The first entry with the word wins. */
const KEYS: readonly (readonly [place: RegExp, entries: readonly Entry[]])[] = [
  [/^$/, [...OF_FILE, ...OF_CLUSTER, ...OF_WORKLOAD, ...OF_NETWORK]],
  [/^cluster$/, [...OF_CLUSTER, ...OF_NETWORK]],
  [/^network$/, [...OF_NETWORK, ...OF_CLUSTER]],
  [/^network\.links\.\d+$/, IN_LINK],
  [/^workload$/, OF_WORKLOAD],
  [/^expect$/, OF_EXPECT],
  [/^timeline\.\d+$/, [...OF_STEP, ...OF_FAULTS]],
  [/^timeline\.\d+\.disk$/, IN_DISK],
  [/^timeline\.\d+\.state-machine$/, IN_STATE_MACHINE],
  [/^timeline\.\d+\.(network|partition)$/, IN_NETWORK_FAULT],
  [/^timeline\.\d+\.[\w-]+$/, [...IN_FAULT, ...OF_FAULTS]],
];

/** Keys such as `action: pod-kill`, whose value names the fault. */
const NAMING_KEYS = ['action', 'type', 'fault', 'nemesis', 'kind', 'f'];

/** Every line that an error can show. */
export const advisedLines: readonly string[] = [
  ...KEYS.flatMap(([, entries]) => entries),
  ...SELECTORS,
  ...DIRECTIONS,
].map(([, line]) => line);

/** Returns what to write instead of an unknown key of the mapping at `path`, or for a missing one. Null if no entry has the word. */
export function adviceOnKey(path: Path, key: string, value?: unknown): string | null {
  const place = path.join('.');
  const entries = KEYS.flatMap(([pattern, ofPlace]) => (pattern.test(place) ? ofPlace : []));
  const named = NAMING_KEYS.includes(key) && path[0] === 'timeline' ? adviceOn(value, OF_FAULTS) : null;
  return named ?? adviceOn(key, entries);
}

/** Returns what to write instead of an invalid value at `path`, or null if no entry has the word. */
export function adviceOnValue(path: Path, value: unknown): string | null {
  if (path.at(-1) === 'direction') return adviceOn(value, DIRECTIONS);
  return /^timeline\.\d+\.(crash|close|pause|suspend|wipe|partition|[\w-]+\.(on|from))$/.test(path.join('.'))
    ? adviceOn(value, SELECTORS)
    : null;
}

function adviceOn(word: unknown, entries: readonly Entry[]): string | null {
  // `timeOffset`, `time_offset` and Jepsen's `:time-offset` are one word.
  const plain = (text: string): string => text.toLowerCase().replace(/[-_: ]/g, '');
  if (typeof word !== 'string') return null;
  const entry = entries.find(([, , words]) => words.split(' ').some((one) => plain(one) === plain(word)));
  return entry === undefined ? null : `${entry[0]}, as in \`${entry[1]}\``;
}
