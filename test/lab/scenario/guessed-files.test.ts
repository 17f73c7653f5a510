import { expect, it } from 'vitest';
import { parseScenario } from '../../../lab/index.ts';
import { advisedLines } from '../../../lab/scenarios/parser/other-words.ts';

const steps = (...lines) => `duration: 1m\ntimeline:\n${lines.map((line) => `  - {${line}}`).join('\n')}`;

/** Each file is followed by the setting that each of its errors must name. */
const guesses = [
  // Jepsen
  ['nodes: 5\ntime-limit: 60', '`cluster.replicas`', '`duration`', '`duration`'],
  ['duration: 1m\nconcurrency: 10\nrate: 50', '`workload.clients`', '`workload.operations-per-second`'],
  ['duration: 1m\nnemesis: [partition, kill, pause]', '`timeline`'],
  [steps('at: 5s, kill: primary'), '`crash`'],
  [steps('at: 5s, crash: primaries', 'at: 9s, restart: all'), '`leader`', '`crash`, whose process restarts'],
  [steps('at: 5s, partition: majorities-ring', 'at: 9s, heal: true'), '`ring`', '`for`'],
  [steps('at: 5s, skew: {on: n1, by: 10s}'), '`clock` with `offset`'],
  [steps('time: 5s, f: ":hammer-time"'), '`at`', '`at`', '`pause`'],
  ['duration: 1m\nexpect: {linearizable: true, max-downtime: 2s}', 'only bounds', '`unavailable-at-most`'],
  // Toxiproxy
  ['duration: 1m\ntoxics: [{type: latency, attributes: {latency: 100}}]', '`timeline`'],
  [steps('at: 5s, type: latency, toxicity: 1'), '`network` with `latency`', '`network` with `loss`'],
  [
    steps('at: 5s, network: {on: n1, latency: 100ms, jitter: 20ms, stream: downstream}'),
    '`network` with `latency`',
    '`direction`',
  ],
  [steps('at: 5s, network: {on: n1, loss: 5%, direction: upstream}'), '`outgoing`'],
  [
    steps('at: 5s, timeout: n2', 'at: 9s, bandwidth: {rate: 100}'),
    '`partition`',
    '`network` with `bandwidth`',
  ],
  // Chaos Mesh
  [
    'apiVersion: chaos-mesh.org/v1alpha1\nkind: PodChaos\nspec: {action: pod-kill}',
    '`timeline`',
    '`duration`',
    '`timeline`',
    '`timeline`',
  ],
  [steps('at: 5s, action: pod-kill, mode: one, duration: 30s'), '`crash`', "the fault's own key", '`for`'],
  [steps('at: 5s, delay: {latency: 100ms}'), '`network` with `latency`'],
  [
    steps('at: 5s, network: {on: n1, target: n2, delay: 100ms}'),
    '`on` and `from`',
    '`network` with `latency`',
  ],
  [steps('at: 5s, clock: {selector: n1, timeOffset: -10m}'), '`on`', '`on`', '`clock` with `offset`'],
  [steps('at: 5s, disk: {on: one, delay: 100ms}'), '`one random`', '`latency`'],
  // Others
  [steps('at: 5s, state-machine: {on: n1, delay: 1s}'), '`latency`'],
  [steps('at: 5s, crash: {target: leader}'), '`on`, as', '`on`, as'],
  [steps('at: 5s, crash: {on: leader, for: 2s}'), '`at` and `for` beside'],
  ['duration: 1m\nnetwork: {rate: 1mbps}', '`network.bandwidth`'],
  [
    'duration: 1m\ncluster: {nodes: 5, regions: 3}\nnetwork: {rtt: 70ms}',
    '`cluster.replicas`',
    '`network.links`',
    '`network.latency`',
  ],
  ['duration: 1m\nnetwork: {links: [{from: n1, to: n2, latency: 35ms}]}', '`on`, `from`', '`on`, `from`'],
];

it.each(guesses)('each error of %j names the right setting, and shows a line', (text, ...settings) => {
  const expectations = (() => {
    try {
      return parseScenario(text);
    } catch (error) {
      return error.problems.map(({ expected }) => expected);
    }
  })();
  expect(
    expectations
      .map((expected) => settings.find((one) => expected.replace(/^.*; add /, '').startsWith(one)))
      .sort(),
  ).toEqual(settings.toSorted());
  for (const expected of expectations) expect(advisedLines).toContain(/as in `(.*)`$/.exec(expected)[1]);
});

it.each([...new Set(advisedLines)])('the line `%s` works', (line) => {
  const text = line.startsWith('- ') ? `timeline:\n${line}` : line;
  const size = line.endsWith('ring}') ? 'cluster: {replicas: 5}\n' : '';
  const faults = line.includes('new-leader') ? 'timeline: [{at: 5s, crash: leader}]\n' : '';
  const rest = line.startsWith('duration') ? '' : `duration: 1m\n${size}${faults}`;
  expect(parseScenario(rest + text).durationMs).toBe(60_000);
});
