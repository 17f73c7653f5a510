import { describe, expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../lab/index.ts';
import { blameLinks } from '../../../lab/worlds/world/availability/slow-links.ts';

const LIGHT = 'duration: 3s\nworkload: {operations-per-second: 10}\n';
const run = (text: string) => runScenario(parseScenario(text), { seed: 1 });
const notesOf = async (text: string) => (await run(LIGHT + text)).notes ?? [];
const step = (fault: string) => `timeline: [{at: 500ms, for: 1s, network: {on: n3, ${fault}}}]`;

describe('a step that is milder than its link', () => {
  const links = 'network: {tcp: {}, links: [{on: n3, latency: 80ms, loss: 2%, bandwidth: 1MiB}]}\n';

  it.each([
    ['latency: 30ms', 'lowers the latency from 80 ms to 30 ms'],
    ['loss: 1%', 'lowers the loss from 2% to 1%'],
    ['bandwidth: 2MiB', 'raises the bandwidth from 1048576 to 2097152 bytes a second'],
  ])('is named once: %s', async (fault, change) => {
    expect(await notesOf(links + step(fault))).toEqual([
      expect.stringContaining(`is milder than the link from n1 to n3: it ${change}.`),
    ]);
  });

  it('is told from one that is harsher on average', async () => {
    expect(await notesOf(links + step('latency: 50ms..120ms, loss: 2%, bandwidth: 512KiB'))).toEqual([]);
  });
});

it.each([
  ['network: {loss: 3%}', 1],
  [step('loss: 3%'), 1],
  ['network: {loss: 3%, tcp: {}}', 0],
  [step('loss: 100%'), 0],
])('with %s, %i notes say that real members retransmit', async (text, count) => {
  expect((await notesOf(text)).filter((note) => note.includes('retransmit'))).toHaveLength(count);
});

const BUSY = 'clients: 20, operations-per-second: 100000';
const slowDisks = (on: string, length: string) =>
  `timeline: [{at: 0s, for: ${length}, disk: {on: ${on}, latency: 20ms..30ms}}]`;

it.each([
  ['slow disks and busy clients', 1, BUSY, 'disk: {latency: 20ms..30ms}'],
  ['a lasting slowdown of all disks', 1, BUSY, slowDisks('all', '3s')],
  ['a light load', 0, 'operations-per-second: 10', 'disk: {latency: 20ms..30ms}'],
  ['one client', 0, 'clients: 1, operations-per-second: 100000', 'disk: {latency: 20ms..30ms}'],
  ['distant replicas', 0, BUSY, 'disk: {latency: 5ms}\nnetwork: {latency: 40ms}'],
  ['one slow follower', 0, 'operations-per-second: 100', slowDisks('follower', '3s')],
  ['a short slowdown', 0, 'operations-per-second: 100', slowDisks('all', '1s')],
])('with %s, %i notes say that the disks are saturated', async (_name, count, workload, text) => {
  const { notes = [] } = await run(`duration: 3s\nworkload: {${workload}}\n${text}`);
  expect(notes.filter((note) => note.includes('saturated'))).toHaveLength(count);
});

describe('a measured value', () => {
  it.each([
    ['latency: 15.5ms', { latency: { fromMs: 16, toMs: 16 } }],
    ['latency: 0.2ms..0.0361s', { latency: { fromMs: 0, toMs: 36 } }],
    ['latency: 12.3456789ms', { latency: { fromMs: 12, toMs: 12 } }],
    ['loss: 0.27%', { lossPerMille: 3 }],
    ['loss: 0.01%', { lossPerMille: 1 }],
    ['duplicate: 99.99%', { duplicatePerMille: 999 }],
  ])('is rounded: %s', (setting, rounded) => {
    expect(parseScenario(`${LIGHT}network: {${setting}}`).network).toMatchObject(rounded);
  });

  it('causes a note, also in a link or a step', async () => {
    expect(
      await notesOf(`network: {links: [{on: n1, latency: 15.5ms}]}\n${step('latency: 36.1ms')}`),
    ).toEqual([
      'a scenario has whole milliseconds and tenths of a percent, so it rounds 15.5ms to 16ms, 36.1ms to 36ms',
    ]);
  });

  it.each(['network: {loss: 100.01%}', 'network: {latency: 2.5ms..1.1ms}', 'cluster: {heartbeat: 10.5ms}'])(
    'is still refused as %s',
    (text) => {
      expect(() => parseScenario(LIGHT + text)).toThrow('expected');
    },
  );
});

describe('a narrow link', () => {
  const withBandwidth = (size: string) => `duration: 10s\nnetwork: {links: [{on: n3, bandwidth: ${size}}]}`;

  it('makes a missed recovery undecided', async () => {
    expect(await run(withBandwidth('1KiB'))).toMatchObject({
      verdict: 'undecided',
      violation: {
        message: expect.stringContaining(
          'carries only 1024 bytes a second, and the heartbeats and the workload need about 17000',
        ),
      },
    });
  });

  it('excuses nothing once it carries the workload', async () => {
    const violation = { checker: 'recovery-within', message: 'n3 is behind', atMs: 1 };
    expect(blameLinks(violation, parseScenario(withBandwidth('17KiB')))).toBe(violation);
    expect((await run(withBandwidth('17KiB'))).verdict).toBe('passed');
  });
});

describe('a step that waits for an event', () => {
  const waiting = (at: string, cluster = '') => `
duration: 7s
cluster: {replicas: 5${cluster}}
workload: {operations-per-second: 10}
timeline:
  - {at: 1s, for: 5s, crash: leader}
  - {at: ${at}, for: 3s, when: leader-elected, crash: it}`;

  it('says when it happened too early, and both remedies work', async () => {
    const { verdict, violation } = await run(waiting('1200ms'));
    expect(verdict).toBe('undecided');
    expect(violation?.message).toMatch(
      /after the step began at 1\.2s\. It last happened at 1\.0\d*s, so begin the step earlier, or add `failover: {crashes-reported: 0%}`/,
    );
    expect((await run(waiting('1s'))).verdict).toBe('passed');
    expect((await run(waiting('1200ms', ', failover: {crashes-reported: 0%}'))).verdict).toBe('passed');
  });

  it('names no time if it never happened under load', async () => {
    const { violation } = await run(`${LIGHT}timeline: [{at: 1s, when: leader-elected, crash: it}]`);
    expect(violation?.message).toContain('leader-elected did not happen');
    expect(violation?.message).not.toContain('last happened');
  });
});
