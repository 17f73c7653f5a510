import { describe, expect, it } from 'vitest';
import { ScenarioError } from '../../../lab/model/scenario/problems.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';

const selectorExpected =
  'a selector: leader, follower, 2 followers, all followers, minority, majority, 2 random, all, it, one worker, ' +
  'a replica id such as n1, or a list such as [n1, n3] or [leader, one follower]';
const durationExpected = 'a duration with its unit, such as 150ms, 1.5s, 30s or 2m';
const faultExpected =
  'exactly one fault: partition, network, disk, clock, crash, close, pause, suspend, wipe, unmount, state-machine, transfer-leadership, membership, group, old-volume, drill, upgrade, consistency, deploy, writer, restore, delete-directory, hang, surge';
const topLevel = 'name, description, cluster, network, disk, workload, duration, timeline, expect';

/** Returns the lines of the error message for a scenario, without their `f.yaml:` prefix. */
function problemsIn(text: string): string[] {
  try {
    parseScenario({ text, file: 'f.yaml' });
  } catch (error) {
    if (error instanceof ScenarioError)
      return error.message.split('\n').map((line) => line.replace('f.yaml:', ''));
    throw error;
  }
  return [];
}

describe('a validation problem is reported with its position, what was found and what was expected', () => {
  it.each<[string, string, string]>([
    [
      'an unknown key',
      'duration: 5s\nnam: x',
      `2:1: found the unknown key "nam", expected one of ${topLevel}; did you mean name?`,
    ],
    [
      'an unknown nested key',
      'duration: 5s\ntimeline:\n  - at: 1s\n    partition:\n      on: leader\n      direktion: both',
      '6:7: timeline[0].partition: found the unknown key "direktion", expected one of on, from, direction, shape, flap; did you mean direction?',
    ],
    [
      'a missing duration',
      'name: x',
      `1:1: duration: found nothing, expected ${durationExpected}; add \`duration\`, at the top of the file, as in \`duration: 60s\``,
    ],
    [
      'an empty duration',
      'duration:\nname: x',
      `1:10: duration: found nothing, expected ${durationExpected}`,
    ],
    [
      'a duration without a unit',
      'duration: 30',
      '1:11: duration: found 30, expected a unit after the number: 30ms, 30s or 30m',
    ],
    [
      'a duration of zero',
      'duration: 0s',
      '1:11: duration: found "0s", expected a duration greater than 0ms',
    ],
    [
      'a list instead of a mapping',
      'duration: 5s\ncluster: [3]',
      '2:10: cluster: found [3], expected a mapping with any of the keys replicas, spares, groups, deletes-logs, backend, codec, shards, segment, scrub, reserve, election-timeout, heartbeat, apply-latency, clock-drift, failover, snapshots, sessions, limits, options, hooks, persistence, slices, members, sizes',
    ],
    [
      'a mapping instead of a list',
      'duration: 5s\ntimeline: {at: 5s}',
      '2:11: timeline: found a mapping with at, expected a list of steps, each starting with a dash and `at`',
    ],
    [
      'a fractional count',
      'duration: 5s\ncluster: {replicas: 2.5}',
      '2:21: cluster.replicas: found 2.5, expected an integer from 1 to 15',
    ],
    [
      'a count out of range',
      'duration: 5s\ncluster: {replicas: 16}',
      '2:21: cluster.replicas: found 16, expected an integer from 1 to 15',
    ],
    [
      'an unknown backend',
      'duration: 5s\ncluster: {backend: file}',
      '2:20: cluster.backend: found "file", expected one of files, level; did you mean files?',
    ],
    [
      'a misspelled selector',
      'duration: 5s\ntimeline: [{at: 1s, pause: leeder}]',
      `2:28: timeline[0].pause: found "leeder", expected ${selectorExpected}; did you mean leader?`,
    ],
    [
      'a number instead of a selector',
      'duration: 5s\ntimeline: [{at: 1s, pause: 2}]',
      '2:28: timeline[0].pause: found 2, expected a selector such as leader, or a mapping with `on`',
    ],
    [
      'a role in a list of new members',
      'duration: 5s\ntimeline: [{at: 1s, membership: {add: [n1, leader]}}]',
      '2:39: timeline[0].membership.add: found [n1, leader], expected a list of replica ids such as [n1, n3]; "leader" is not a replica id',
    ],
    [
      'a number in a list of selectors',
      'duration: 5s\ntimeline: [{at: 1s, pause: [n1, 2]}]',
      '2:33: timeline[0].pause[1]: found 2, expected a selector: leader, follower, 2 followers, all followers, minority, majority, 2 random, all, it, one worker, a replica id such as n1, or a list such as [n1, n3] or [leader, one follower]',
    ],
    [
      'a session timeout below the minimum',
      'duration: 5s\ncluster: {sessions: {timeout: 5ms}}',
      '2:31: cluster.sessions.timeout: found "5ms", expected at least 1s',
    ],
    [
      'a session limit of zero',
      'duration: 5s\ncluster: {sessions: {max: 0}}',
      '2:27: cluster.sessions.max: found 0, expected an integer from 1 to 1000000',
    ],
    [
      'an empty list of ids',
      'duration: 5s\ntimeline: [{at: 1s, pause: []}]',
      '2:28: timeline[0].pause: found an empty list, expected at least one replica id, such as [n1]',
    ],
    [
      'a step without a start time',
      'duration: 5s\ntimeline: [{pause: n1}]',
      `2:12: timeline[0].at: found nothing, expected ${durationExpected}; add \`at\`, as in \`- {at: 5s, for: 10s, crash: leader}\``,
    ],
    [
      'a step without a fault',
      'duration: 5s\ntimeline:\n  - at: 1s',
      `3:5: timeline[0]: found a mapping with at, expected ${faultExpected}`,
    ],
    [
      'a step with two faults',
      'duration: 5s\ntimeline:\n  - {at: 1s, pause: n1, crash: n2}',
      `3:5: timeline[0]: found a mapping with at, pause, crash, expected ${faultExpected}`,
    ],
    [
      'a step that is only the name of a fault',
      'duration: 5s\ntimeline: [partition]',
      '2:12: timeline[0]: found "partition", expected a mapping with any of the keys at, for, every, times, when, burst, partition, network, disk, clock, crash, close, pause, suspend, wipe, unmount, state-machine, transfer-leadership, membership, group, old-volume, drill, upgrade, consistency, deploy, writer, restore, delete-directory, hang, surge',
    ],
    [
      'a fault with a duration of zero',
      'duration: 5s\ntimeline: [{at: 1s, for: 0s, pause: n1}]',
      '2:26: timeline[0].for: found "0s", expected a duration greater than 0ms',
    ],
    [
      'a selector shorthand for a fault that needs more settings',
      'duration: 5s\ntimeline: [{at: 1s, disk: leader}]',
      '2:27: timeline[0].disk: found "leader", expected a mapping with any of the keys on, fail, times, hang, latency, full, rot, places',
    ],
    [
      'a disk fault without a failure mode',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader}}]',
      '2:27: timeline[0].disk: found a mapping with on, expected exactly one of fail, hang, latency, full, rot',
    ],
    [
      'a window smaller than one message',
      'duration: 5s\ncluster: {limits: {message: 2KiB, window: 1KiB}}',
      '2:43: cluster.limits.window: found "1KiB", expected at least `limits.message` (2048B)',
    ],
    [
      'a disk backlog smaller than the window plus one message',
      'duration: 5s\ncluster: {limits: {disk-backlog: 4MiB}}',
      '2:34: cluster.limits.disk-backlog: found "4MiB", expected at least `limits.window` plus `limits.message` (4456448B)',
    ],
    [
      'an overload that outlasts the run',
      'duration: 5s\nworkload: {overload: {at: 4s, for: 2s, operations-per-second: 10}}',
      '2:22: workload.overload: found a mapping with at, for, operations-per-second, expected an overload that ends before the run ends at 5s',
    ],
    [
      'overload-refused without an overload',
      'duration: 5s\nexpect: {overload-refused: true}',
      '2:28: expect.overload-refused: found true, expected an overload in the workload to test it',
    ],
    [
      'a disk fault with both fail and hang',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader, fail: sync, hang: true}}]',
      '2:27: timeline[0].disk: found a mapping with on, fail, hang, expected exactly one of fail, hang, latency, full, rot',
    ],
    [
      'a disk fault with hang: false',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader, hang: false}}]',
      '2:46: timeline[0].disk.hang: found false, expected true',
    ],
    [
      'a disk fault with times but without fail',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader, latency: 50ms, times: 2}}]',
      '2:62: timeline[0].disk.times: found 2, expected no `times` without `fail`',
    ],
    [
      'an unknown disk operation',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader, fail: reed}}]',
      '2:46: timeline[0].disk.fail: found "reed", expected one of read, write, sync; did you mean read?',
    ],
    [
      'a disk fault with both full and fail',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader, full: true, fail: write}}]',
      '2:27: timeline[0].disk: found a mapping with on, full, fail, expected exactly one of fail, hang, latency, full, rot',
    ],
    [
      'a disk fault with full: false',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader, full: false}}]',
      '2:46: timeline[0].disk.full: found false, expected true, or the remaining free space, such as 64KiB',
    ],
    [
      'a bare number as the free space of a disk',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader, full: 4096}}]',
      '2:46: timeline[0].disk.full: found 4096, expected true, or the remaining free space, such as 64KiB',
    ],
    [
      'a string without a unit as the free space of a disk',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader, full: "4096"}}]',
      '2:46: timeline[0].disk.full: found "4096", expected a size with its unit, such as 4096B, 256KiB or 2MiB',
    ],
    [
      'an unknown kind of file to corrupt',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader, rot: block}}]',
      '2:45: timeline[0].disk.rot: found "block", expected one of blocks, hard-state, identity, mark, floor, snapshots, hard-state-copy, indexes; did you mean blocks?',
    ],
    [
      'a rot fault with zero places',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader, rot: blocks, places: 0}}]',
      '2:61: timeline[0].disk.places: found 0, expected an integer from 1 to 1000',
    ],
    [
      'a disk fault with places but without rot',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader, full: true, places: 2}}]',
      '2:60: timeline[0].disk.places: found 2, expected no `places` without `rot`',
    ],
    [
      'a rot fault with a duration',
      'duration: 9s\ntimeline: [{at: 1s, for: 2s, disk: {on: leader, rot: blocks}}]',
      '2:26: timeline[0].for: found "2s", expected no `for`: corrupted data stays corrupted until it is repaired',
    ],
    [
      'every without times',
      'duration: 9s\ntimeline: [{at: 1s, every: 2s, crash: n1}]',
      '2:28: timeline[0].every: found "2s", expected `times` together with `every`',
    ],
    [
      'times without every',
      'duration: 9s\ntimeline: [{at: 1s, times: 2, crash: n1}]',
      '2:28: timeline[0].times: found 2, expected `every` together with `times`',
    ],
    [
      'a repeated fault with only one repetition',
      'duration: 9s\ntimeline: [{at: 1s, every: 2s, times: 1, crash: n1}]',
      '2:39: timeline[0].times: found 1, expected an integer from 2 to 10000',
    ],
    [
      'a fault that repeats before it has ended',
      'duration: 9s\ntimeline: [{at: 1s, for: 2s, every: 2s, times: 3, crash: n1}]',
      '2:37: timeline[0].every: found "2s", expected an interval longer than `for` (2s), so that each repetition ends before the next starts',
    ],
    [
      'a fault whose last repetition outlasts the run',
      'duration: 9s\ntimeline: [{at: 1s, for: 1s, every: 2s, times: 5, crash: n1}]',
      '2:48: timeline[0].times: found 5, expected fewer repetitions: the last one starts at 9s and ends at 10s, and the run ends at 9s',
    ],
    [
      'an instantaneous fault whose last repetition starts at the end of the run',
      'duration: 9s\ntimeline: [{at: 1s, every: 4s, times: 3, disk: {on: n1, rot: mark}}]',
      '2:39: timeline[0].times: found 3, expected fewer repetitions: the last one starts at 9s, and the run ends at 9s',
    ],
    [
      'a repeated membership change',
      'duration: 9s\ncluster: {spares: 1}\ntimeline: [{at: 1s, every: 2s, times: 2, membership: {add: n4}}]',
      '3:28: timeline[0].every: found "2s", expected no `every`: a specific membership change cannot be repeated',
    ],
    [
      'spares with several groups',
      'duration: 9s\ncluster: {groups: 2, spares: 1}',
      '2:30: cluster.spares: found 1, expected no spares with several `groups`, because their membership is fixed',
    ],
    [
      'a membership change with several groups',
      'duration: 9s\ncluster: {groups: 2}\ntimeline: [{at: 1s, membership: {remove: leader}}]',
      '3:33: timeline[0].membership: found a mapping with remove, expected no membership change with several `groups`, because their membership is fixed',
    ],
    [
      'stale-read with several groups',
      'duration: 9s\ncluster: {groups: 2, clock-drift: 1%}\nworkload: {reads: lease}\ntimeline: [{at: 1s, clock: {on: leader, rate: 0.5}}]\nexpect: {stale-read: true}',
      '5:22: expect.stale-read: found true, expected this expectation only with a single group: with several `groups`, any or none of them may meet it',
    ],
    [
      'a misspelled shape',
      'duration: 5s\ntimeline: [{at: 1s, partition: brigde}]',
      `2:32: timeline[0].partition: found "brigde", expected ${selectorExpected}; or a shape: bridge, ring; did you mean bridge?`,
    ],
    [
      'a partition with neither on nor shape',
      'duration: 5s\ntimeline: [{at: 1s, partition: {direction: incoming}}]',
      `2:32: timeline[0].partition.on: found nothing, expected ${selectorExpected}; add \`on\`, as in \`- {at: 5s, for: 10s, crash: {on: [n1, n2]}}\``,
    ],
    [
      'a shape with a direction',
      'duration: 5s\ntimeline: [{at: 1s, partition: {shape: bridge, direction: incoming}}]',
      '2:59: timeline[0].partition.direction: found "incoming", expected no `direction`: a shape cuts links in both directions',
    ],
    [
      'a shape with from',
      'duration: 5s\ntimeline: [{at: 1s, partition: {shape: bridge, from: n1}}]',
      '2:54: timeline[0].partition.from: found "n1", expected no `from`: the shape determines which replicas are connected',
    ],
    [
      'a ring with on',
      'duration: 5s\ntimeline: [{at: 1s, partition: {shape: ring, on: n1}}]',
      '2:50: timeline[0].partition.on: found "n1", expected no `on`: a ring affects all replicas equally',
    ],
    [
      'a ring of three replicas',
      'duration: 5s\ntimeline: [{at: 1s, partition: ring}]',
      '2:32: timeline[0].partition: found "ring", expected a cluster of at least 4 replicas for a ring; it has 3',
    ],
    [
      'a bridge in a cluster of two',
      'duration: 5s\ncluster: {replicas: 2}\ntimeline: [{at: 1s, partition: {shape: bridge}}]',
      '3:40: timeline[0].partition.shape: found "bridge", expected a cluster of at least 3 replicas for a bridge; it has 2',
    ],
    [
      'a bridge that selects two replicas',
      'duration: 5s\ncluster: {replicas: 5}\ntimeline: [{at: 1s, partition: {shape: bridge, on: minority}}]',
      '3:52: timeline[0].partition.on: found "minority", expected one replica between the two halves, such as leader, one follower or n1',
    ],
    [
      'a replica cut off from itself',
      'duration: 5s\ntimeline: [{at: 1s, partition: {on: n1, from: [n1]}}]',
      '2:47: timeline[0].partition.from: found [n1], expected a replica other than `on`: a replica has no link to itself',
    ],
    [
      'a network fault from a replica to itself',
      'duration: 5s\ntimeline: [{at: 1s, network: {on: n1, from: n1, loss: 5%}}]',
      '2:45: timeline[0].network.from: found "n1", expected a replica other than `on`: a replica has no link to itself',
    ],
    [
      'an unknown replica in from',
      'duration: 5s\ntimeline: [{at: 1s, partition: {on: n1, from: n7}}]',
      '2:47: timeline[0].partition.from: found "n7", expected ids from n1 to n3; not n7',
    ],
    [
      'storage-reopened with a disk that only hangs',
      'duration: 5s\ntimeline: [{at: 1s, for: 2s, disk: {on: leader, hang: true}}]\nexpect: {storage-reopened: true}',
      '3:28: expect.storage-reopened: found true, expected a disk fault in the timeline to test it',
    ],
    [
      'damage-repaired without a rot fault',
      'duration: 5s\ntimeline: [{at: 1s, disk: {on: leader, fail: write}}]\nexpect: {damage-repaired: true}',
      '3:27: expect.damage-repaired: found true, expected a `rot` fault in the timeline to test it',
    ],
    [
      'settles-within without any fault',
      'duration: 5s\nexpect: {settles-within: 2s}',
      '2:26: expect.settles-within: found "2s", expected a fault in the timeline to test it',
    ],
    [
      'a failing disk operation with a duration',
      'duration: 9s\ntimeline: [{at: 1s, for: 2s, disk: {on: leader, fail: write}}]',
      '2:26: timeline[0].for: found "2s", expected no `for`: this disk fault ends by itself after the number of operations in `times`',
    ],
    [
      'a network fault that changes nothing',
      'duration: 5s\ntimeline: [{at: 1s, network: {on: n1}}]',
      '2:30: timeline[0].network: found a mapping with on, expected at least one of latency, loss, duplicate and bandwidth',
    ],
    [
      'a clock fault that changes nothing',
      'duration: 5s\ntimeline: [{at: 1s, clock: {on: n1, offset: 0ms, rate: 1.0}}]',
      '2:28: timeline[0].clock: found a mapping with on, offset, rate, expected an offset or a date other than 0ms, or a rate other than 1.0',
    ],
    [
      'an empty membership change',
      'duration: 5s\ntimeline: [{at: 1s, membership: {}}]',
      '2:33: timeline[0].membership: found an empty mapping, expected at least one of add, add-learners, promote, demote, remove, replace, update, any',
    ],
    [
      'a role instead of an id to add',
      'duration: 5s\ntimeline: [{at: 1s, membership: {add: leader}}]',
      '2:39: timeline[0].membership.add: found "leader", expected replica ids such as n4 or [n4, n5]',
    ],
    [
      'a replace that is not a mapping',
      'duration: 5s\ntimeline: [{at: 1s, membership: {replace: n1}}]',
      '2:43: timeline[0].membership.replace: found "n1", expected a mapping of replica ids to replica ids, such as {n1: n4}',
    ],
    [
      'an empty replace',
      'duration: 5s\ntimeline: [{at: 1s, membership: {replace: {}}}]',
      '2:43: timeline[0].membership.replace: found an empty mapping, expected a mapping of replica ids to replica ids, such as {n1: n4}',
    ],
    [
      'a replacement by a role',
      'duration: 5s\ntimeline: [{at: 1s, membership: {replace: {n1: leader}}}]',
      '2:43: timeline[0].membership.replace: found a mapping with n1, expected a mapping of replica ids to replica ids, such as {n1: n4}; "leader" is not a replica id',
    ],
    [
      'one replica replacing two members',
      'duration: 5s\ntimeline: [{at: 1s, membership: {replace: {n1: n4, n2: n4}}}]',
      '2:43: timeline[0].membership.replace: found a mapping with n1, n2, expected each replica only once; n4 appears twice',
    ],
    [
      'a membership change that is both explicit and random',
      'duration: 5s\ntimeline: [{at: 1s, membership: {any: 1, remove: n1}}]',
      '2:39: timeline[0].membership.any: found 1, expected no `any` together with add, add-learners, promote, demote, remove, replace, update',
    ],
    [
      'the selector "it" without when',
      'duration: 5s\ntimeline: [{at: 1s, pause: it}]',
      '2:28: timeline[0].pause: found "it", expected a `when` in this step, or a selector other than `it`',
    ],
    [
      'a membership change with a duration',
      'duration: 9s\ntimeline: [{at: 1s, for: 2s, membership: {remove: n1}}]',
      '2:26: timeline[0].for: found "2s", expected no `for`: a membership change ends when it completes',
    ],
    [
      'a segment smaller than the storage allows',
      'duration: 5s\ncluster: {segment: 511B}',
      '2:20: cluster.segment: found "511B", expected at least 512B',
    ],
    [
      'a size without a unit',
      'duration: 5s\nexpect: {disk-at-most: 4096}',
      '2:24: expect.disk-at-most: found 4096, expected a size with its unit, such as 4096B, 256KiB or 2MiB',
    ],
    [
      'a clock rate with too many decimals',
      'duration: 5s\ntimeline: [{at: 1s, clock: {on: n1, rate: 1.00005}}]',
      '2:43: timeline[0].clock.rate: found 1.00005, expected a clock rate from 0.1 to 10 with at most three decimals, such as 1.05',
    ],
    [
      'an infinite clock rate',
      'duration: 5s\ntimeline: [{at: 1s, clock: {on: n1, rate: .inf}}]',
      '2:43: timeline[0].clock.rate: found Infinity, expected a clock rate from 0.1 to 10 with at most three decimals, such as 1.05',
    ],
    [
      'a fraction instead of a percentage',
      'duration: 5s\nnetwork: {loss: 0.05}',
      '2:17: network.loss: found 0.05, expected a percentage from 0% to 100% with at most one decimal, such as 5% or 0.1%',
    ],
    [
      'a reversed range',
      'duration: 5s\nnetwork: {latency: 9ms..1ms}',
      '2:20: network.latency: found "9ms..1ms", expected the shorter duration first: 1ms..9ms',
    ],
    [
      'the YAML 1.1 boolean "yes"',
      'duration: 5s\ntimeline: [{at: 1s, crash: {on: n1, power: yes}}]',
      '2:44: timeline[0].crash.power: found "yes", expected true or false',
    ],
    [
      'a mix with only zero weights',
      'duration: 5s\nworkload: {mix: {read: 0}}',
      '2:17: workload.mix: found a mapping with read, expected at least one weight above 0',
    ],
    [
      'a name with a terminal escape',
      'duration: 5s\nname: "my\\e[2Jcase"',
      '2:7: name: found "my\\u001b[2Jcase", expected a name on one line, without control characters',
    ],
    [
      'a range whose end is ambiguous',
      'duration: 5s\nnetwork: {latency: 1ms...5s}',
      '2:20: network.latency: found "1ms...5s", expected a duration such as 5ms, or a range such as 150ms..300ms',
    ],
  ])('%s', (_, text, message) => {
    expect(problemsIn(text)).toEqual([message]);
  });
});

describe('conflicting settings are reported', () => {
  const cluster = (settings: string): string => `duration: 1m\ncluster: {${settings}}`;
  const fault = (item: string, replicas = 3): string =>
    `duration: 1m\ncluster: {replicas: ${replicas}}\ntimeline: [{at: 5s, ${item}}]`;

  it.each<[string, string, string]>([
    [
      'a heartbeat above half of the election timeout',
      cluster('heartbeat: 251ms'),
      '2:22: cluster.heartbeat: found "251ms", expected a heartbeat of at most 250ms, half of the shortest election timeout (500ms)',
    ],
    [
      'an election timeout too short for the default heartbeat',
      cluster('election-timeout: 150ms..300ms'),
      '2:10: cluster: found a mapping with election-timeout, expected a heartbeat of at most 75ms, half of the shortest election timeout (150ms)',
    ],
    [
      'a fixed election timeout',
      cluster('election-timeout: 500ms'),
      '2:29: cluster.election-timeout: found "500ms", expected a range for randomized timeouts that starts above 0ms, such as 500ms..1s',
    ],
    [
      'an election timeout that starts at zero',
      cluster('election-timeout: 0ms..1s'),
      '2:29: cluster.election-timeout: found "0ms..1s", expected a range for randomized timeouts that starts above 0ms, such as 150ms..300ms',
    ],
    [
      'a round trip as long as the election timeout',
      'duration: 1m\nnetwork: {latency: 250ms}',
      '2:20: network.latency: found "250ms", expected a one-way latency below 250ms; otherwise a round trip takes longer than the shortest election timeout (500ms) and no leader is ever elected',
    ],
    [
      'a fault that starts at the end of the run',
      'duration: 5s\ntimeline: [{at: 5s, pause: n1}]',
      '2:17: timeline[0].at: found "5s", expected a time before the run ends at 5s',
    ],
    [
      'a fault that outlasts the run',
      'duration: 1m\ntimeline: [{at: 50s, for: 10.001s, pause: n1}]',
      '2:27: timeline[0].for: found "10.001s", expected at most 10s: the fault starts at 50s and the run ends at 1m',
    ],
    [
      'an unknown replica',
      fault('pause: n4'),
      '3:28: timeline[0].pause: found "n4", expected ids from n1 to n3; not n4',
    ],
    [
      'two unknown replicas',
      fault('pause: {on: [n1, n5, n4]}'),
      '3:33: timeline[0].pause.on: found [n1, n5, n4], expected ids from n1 to n3; not n5, n4',
    ],
    [
      'more followers than the cluster has',
      fault('pause: 3 followers'),
      '3:28: timeline[0].pause: found "3 followers", expected at most 2 followers; the cluster has 3 replicas, and one of them is the leader',
    ],
    [
      'two followers in a cluster of two',
      fault('pause: 2 followers', 2),
      '3:28: timeline[0].pause: found "2 followers", expected at most 1 follower; the cluster has 2 replicas, and one of them is the leader',
    ],
    [
      'a follower in a cluster of one',
      fault('pause: follower', 1),
      '3:28: timeline[0].pause: found "follower", expected a selector other than followers; the cluster has 1 replica, which is the leader',
    ],
    [
      'more random replicas than the cluster has',
      fault('pause: 4 random'),
      '3:28: timeline[0].pause: found "4 random", expected at most 3 at random; the cluster has 3 replicas',
    ],
    [
      'a partition that selects all replicas of a cluster of one',
      fault('partition: {on: all}', 1),
      '3:37: timeline[0].partition.on: found "all", expected at least one replica on the other side of the partition',
    ],
    [
      'a partition of the only replica',
      fault('partition: leader', 1),
      '3:32: timeline[0].partition: found "leader", expected at least one replica on the other side of the partition',
    ],
    [
      'adding a member for which there is no spare machine',
      fault('membership: {add: [n3, n4, n5]}'),
      '3:39: timeline[0].membership.add: found [n3, n4, n5], expected machine ids from n1 to n3; not n4, n5 (raise cluster.spares for more machines)',
    ],
    [
      'adding an existing member',
      fault('membership: {add: n3}'),
      '3:39: timeline[0].membership.add: found "n3", expected ids that are not members yet; not n3',
    ],
    [
      'replacing a member with another member',
      fault('membership: {replace: {n1: n2}}'),
      '3:43: timeline[0].membership.replace: found a mapping with n1, expected ids that are not members yet; not n2',
    ],
    [
      'removing a member twice, judged in time order and not in file order',
      'duration: 1m\ntimeline:\n  - {at: 9s, membership: {remove: n3}}\n  - {at: 5s, membership: {remove: n3}}',
      '3:35: timeline[0].membership.remove: found "n3", expected ids of members at that time (n1, n2); not n3',
    ],
    [
      'replacing a non-member',
      'duration: 1m\ncluster: {spares: 2}\ntimeline: [{at: 5s, membership: {replace: {n4: n5}}}]',
      '3:43: timeline[0].membership.replace: found a mapping with n4, expected ids of members at that time (n1, n2, n3); not n4',
    ],
    [
      'removing all members',
      fault('membership: {remove: [n1, n2, n3]}'),
      '3:33: timeline[0].membership: found a mapping with remove, expected at least one member to remain',
    ],
    [
      'an id beyond the last spare',
      'duration: 1m\ncluster: {spares: 1}\ntimeline: [{at: 5s, crash: n5}]',
      '3:28: timeline[0].crash: found "n5", expected ids from n1 to n4; not n5',
    ],
    [
      'membership-within without a membership change',
      'duration: 1m\nexpect: {membership-within: 5s}',
      '2:29: expect.membership-within: found "5s", expected a membership change in the timeline to test it',
    ],
    [
      'storage-reopened without any fault',
      'duration: 1m\nexpect: {storage-reopened: true}',
      '2:28: expect.storage-reopened: found true, expected a disk fault in the timeline to test it',
    ],
    [
      'lease reads without a bound on clock drift',
      'duration: 1m\nworkload: {reads: lease}',
      '2:19: workload.reads: found "lease", expected `cluster.clock-drift` to be set, for example to 10%, because lease reads depend on it',
    ],
    [
      'stale-read without lease reads',
      'duration: 1m\nexpect: {stale-read: true}',
      '2:22: expect.stale-read: found true, expected `reads: lease` in the workload, because only lease reads can be stale',
    ],
    [
      'stale-read with clock drift within the bound',
      'duration: 1m\ncluster: {clock-drift: 10%}\nworkload: {reads: lease}\nexpect: {stale-read: true}\ntimeline: [{at: 1s, clock: {on: n1, rate: 0.9}}]',
      '4:22: expect.stale-read: found true, expected a clock fault in the timeline that drifts by more than the declared 10%',
    ],
    [
      'snapshot-resumed without any fault',
      'duration: 1m\nexpect: {snapshot-resumed: true}',
      '2:28: expect.snapshot-resumed: found true, expected a fault in the timeline that can interrupt the leader during a snapshot transfer',
    ],
    [
      'new-leader-within without any fault',
      'duration: 1m\nexpect: {new-leader-within: 2s}',
      '2:29: expect.new-leader-within: found "2s", expected a fault in the timeline to test it',
    ],
    [
      'step-down-within without a partition or network fault',
      `${fault('pause: n1')}\nexpect: {step-down-within: 2s}`,
      '4:28: expect.step-down-within: found "2s", expected a partition or network fault in the timeline to test it',
    ],
  ])('%s', (_, text, message) => {
    expect(problemsIn(text)).toEqual([message]);
  });

  it.each([
    ['a heartbeat of half the election timeout', cluster('heartbeat: 250ms')],
    ['a latency just below half the election timeout', 'duration: 1m\nnetwork: {latency: 249ms}'],
    ['all followers selected by their count', fault('pause: 2 followers')],
    ['all replicas selected at random', fault('pause: 3 random')],
    ['the last replica', fault('pause: n3')],
    ['a partition of all but one', fault('partition: 2 random')],
    ['one of two replicas cut off', fault('partition: minority', 2)],
    ['a crash of all replicas', fault('crash: all')],
    ['the smallest segment that the storage allows', cluster('segment: 512B')],
    [
      'adding a member back after removing it',
      fault('membership: {remove: n3}}, {at: 9s, membership: {add: n3}'),
    ],
    [
      'adding any id after removing the leader, whose id is unknown',
      fault('membership: {remove: leader}}, {at: 9s, membership: {add: n1}'),
    ],
    [
      'more followers than the initial cluster has, if the cluster grows',
      'duration: 1m\ncluster: {spares: 1}\ntimeline: [{at: 5s, membership: {add: n4}}, {at: 9s, pause: 3 followers}]',
    ],
  ])('but %s is accepted', (_, text) => {
    expect(problemsIn(text)).toEqual([]);
  });
});

describe('a text that is not a usable YAML document is reported', () => {
  it.each<[string, string, string]>([
    [
      'an empty text',
      '',
      '1:1: found an empty document, expected a scenario with at least a duration, such as `duration: 30s`',
    ],
    [
      'only comments',
      '# a\n# b\n',
      '1:1: found an empty document, expected a scenario with at least a duration, such as `duration: 30s`',
    ],
    [
      'only null',
      '~',
      '1:1: found an empty document, expected a scenario with at least a duration, such as `duration: 30s`',
    ],
    ['only a word', 'hello', `1:1: found "hello", expected a mapping with any of the keys ${topLevel}`],
    [
      'a Markdown code fence',
      'Here it is:\n```yaml\nduration: 5s\n```\n',
      '2:1: found a Markdown code fence, expected only YAML or JSON: delete the lines with ```',
    ],
    [
      'an indented fence',
      '\n  ~~~yaml\n  duration: 5s\n  ~~~',
      '2:3: found a Markdown code fence, expected only YAML or JSON: delete the lines with ~~~',
    ],
    [
      'a tab after a text with a fence',
      'description: |\n  ```\n  code\n  ```\ncluster:\n\treplicas: 3',
      '6:1: found a tab as indentation, expected spaces',
    ],
    ['a tab', 'duration: 5s\ncluster:\n\treplicas: 3', '3:1: found a tab as indentation, expected spaces'],
    [
      'two documents',
      'duration: 5s\n---\nduration: 6s',
      '2:1: found a second document after ---, expected one scenario per file',
    ],
    [
      'a duplicate key',
      'duration: 5s\nname: a\nduration: 6s',
      '3:1: found the key duration a second time, expected each key only once',
    ],
    [
      'a duplicate key in a flow mapping',
      'duration: 5s\ncluster: {"replicas": 3, "replicas": 5}',
      '2:26: found the key "replicas" a second time, expected each key only once',
    ],
    [
      'a nested mapping on one line',
      'duration: a: b',
      '1:11: found "duration: a: b", expected valid YAML (Nested mappings are not allowed in compact mappings)',
    ],
    [
      'a reserved character',
      'duration: @x',
      '1:11: found "duration: @x", expected valid YAML (Plain value cannot start with reserved character @)',
    ],
    [
      'an unknown tag',
      'duration: !seconds 5',
      '1:11: found "duration: !seconds 5", expected valid YAML (Unresolved tag: !seconds)',
    ],
    [
      'an alias',
      'duration: &a 5s\nworkload: {timeout: *a}',
      '2:21: found the alias *a, expected the value itself; aliases are not supported',
    ],
    [
      'an alias without an anchor',
      'duration: *a',
      '1:11: found the alias *a, expected the value itself; aliases are not supported',
    ],
  ])('%s', (_, text, message) => {
    expect(problemsIn(text)).toEqual([message]);
  });

  it('an alias bomb is refused without being expanded', () => {
    const lists = Array.from({ length: 30 }, (_, i) => `- &l${i + 1} [${`*l${i}, `.repeat(10)}]`);
    const found = problemsIn(`- &l0 x\n${lists.join('\n')}`);
    expect(found).toHaveLength(300);
    expect(found[0]).toBe('2:8: found the alias *l0, expected the value itself; aliases are not supported');
  });

  it('extremely deep nesting is reported as one problem', () => {
    for (const open of ['[', '{a: ', '- ']) {
      const found = problemsIn(`duration: 5s\ntimeline:\n  ${open.repeat(50_000)}`);
      expect(found, open).toHaveLength(1);
      expect(found[0]).toMatch(/nesting too deep to parse, expected a scenario, which has at most 5 levels$/);
    }
  });

  it('a text above the size limit is refused without being parsed', () => {
    expect(problemsIn(`duration: 5s\n#${'x'.repeat(300_000)}`)).toEqual([
      '1:1: found 300014 characters, expected a scenario of at most 262144 characters',
    ]);
  });
});

describe('several validation problems', () => {
  it('are all reported at once, in file order', () => {
    const text = `
duration: 10s
duration: 20s
cluster: {replicas: 3, replica: 5, heartbeat: 400ms}
timeline:
  - at: 30s
    pasue: leader
  - at: 15s
    for: 20s
    crash: n9
  - partition: leader
    crash: n1
  - at: 1s
    partition: {on: everyone, direction: sideways}
expect: {recovery-within: soon}
`;
    expect(problemsIn(text).map((line) => line.replace(/, expected.*/, ''))).toEqual([
      '3:1: found the key duration a second time',
      '4:24: cluster: found the unknown key "replica"',
      '4:47: cluster.heartbeat: found "400ms"',
      '7:5: timeline[0]: found the unknown key "pasue"',
      '9:10: timeline[1].for: found "20s"',
      '10:12: timeline[1].crash: found "n9"',
      '11:5: timeline[2].at: found nothing',
      '11:5: timeline[2]: found a mapping with partition, crash',
      '14:21: timeline[3].partition.on: found "everyone"',
      '14:42: timeline[3].partition.direction: found "sideways"',
      '15:27: expect.recovery-within: found "soon"',
    ]);
  });

  it('are also available as structured data on the error', () => {
    try {
      parseScenario({ text: 'duration: 5\nclusters: 3', file: 'cases/x.yaml' });
      expect.unreachable();
    } catch (error) {
      expect(error).toBeInstanceOf(ScenarioError);
      expect(error).toMatchObject({
        name: 'ScenarioError',
        code: 'KONTIKI_SCENARIO_INVALID',
        file: 'cases/x.yaml',
        problems: [
          { line: 1, column: 11, where: 'duration', found: '5' },
          { line: 2, column: 1, where: '', found: 'the unknown key "clusters"' },
        ],
      });
    }
  });
});
