import { inflateSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { unpackLines } from '../../../../lab/reports/report/page/packed-lines.ts';
import { formatPage } from '../../../../lab/reports/report/page/page.ts';
import { buildPageData } from '../../../../lab/reports/report/page/page-data.ts';
import { RunRecording } from '../../../../lab/reports/report/page/run-recording.ts';
import type { PackedSteps, TimelineData } from '../../../../lab/reports/report/page/timeline.ts';
import { passedRun, violatedRun } from '../run-results.ts';
import { recordedRun } from './recorded-run.ts';

/** Decodes data embedded in the page, as the page's script does. */
function embeddedIn<Content>(page: string, id: string): Content {
  const [, text = ''] = new RegExp(`<script type="text/plain" id="${id}">([^<]*)<`).exec(page) ?? [];
  return JSON.parse(inflateSync(Buffer.from(text, 'base64')).toString());
}

const crash = `duration: 6s
timeline:
  - at: 2s
    crash: leader
    for: 2s
  - {at: 2500ms, for: 1s, pause: n3}
`;

describe('the HTML report of a run', () => {
  const crashed = recordedRun(crash);

  it('records when each replica was leader, down or paused, and every event of the run', async () => {
    const { result, recording } = await crashed;
    const page = formatPage([result], { result, recording });
    const { lanes, operations, blocks, outage } = embeddedIn<TimelineData>(page, 'timeline');
    const [first] = result.leaders;
    const [fault, pause] = result.injections;
    const led = lanes.flatMap(({ replica, roles }) =>
      roles.flatMap(({ role, term, fromMs }) => (role === 'leader' ? [{ atMs: fromMs, replica, term }] : [])),
    );
    expect(led.sort((a, b) => a.atMs - b.atMs)).toEqual(result.leaders);
    const down = lanes.flatMap(({ replica, roles }) =>
      roles.flatMap(({ role, fromMs, toMs }) => (role === 'down' ? [{ replica, fromMs, toMs }] : [])),
    );
    // The replica counts as down until it has opened its storage, which is after the fault ends.
    expect(down).toEqual([{ replica: first?.replica, fromMs: fault?.atMs, toMs: expect.any(Number) }]);
    expect(down[0]?.toMs).toBeGreaterThan(fault?.healedAtMs ?? Number.NaN);
    const paused = lanes.find(({ replica }) => replica === pause?.on[0])?.impairments;
    expect(paused).toEqual([{ kind: 'paused', fromMs: pause?.atMs, toMs: pause?.healedAtMs }]);
    expect(operations.outcomes).toHaveLength(result.operations.attempted);
    expect((outage?.toMs ?? 0) - (outage?.fromMs ?? 0)).toBeCloseTo(result.longestUnavailableMs, 3);

    const lines = blocks.flatMap((_, at) => unpackLines(embeddedIn<PackedSteps>(page, `steps-${at}`).lines));
    expect(lines).toContain(`${first?.replica} is killed`);
    const elections = lines.filter((line) => line.includes(': elected by a quorum'));
    expect(elections).toHaveLength(result.leaders.length);
  });

  it('records when the disk of a replica was full or hung', async () => {
    const { result, recording } = await recordedRun(`duration: 5s
timeline:
  - {at: 500ms, for: 1s, disk: {on: n2, full: 48KiB}}
  - {at: 1s, for: 3s, disk: {on: n3, hang: true}}
`);
    const impairments = recording
      .lanesUntil(result.virtualMs)
      .flatMap(({ replica, impairments }) => impairments.map(({ kind }) => `${replica}: ${kind}`));
    expect(impairments).toEqual(['n2: disk full', 'n3: disk hangs']);
  });

  it('omits events that would exceed the size limit of the page, and gives the command that prints them', async () => {
    const { result, recording } = await crashed;
    const complete = buildPageData(result, recording);
    expect(complete.blocks.length).toBeGreaterThan(0);
    expect(complete.blocks).not.toContain(null);
    expect(complete.timeline.blocks.map(({ isKept }) => isKept)).toEqual(complete.blocks.map(() => true));

    const { timeline, blocks } = buildPageData(result, recording, 0);
    expect(blocks).toEqual(complete.blocks.map(() => null));
    expect(timeline.blocks.map(({ isKept }) => isKept)).toEqual(complete.blocks.map(() => false));
    expect(timeline.replay).toBe('kontiki replay crash.yaml --seed 1');
  });

  it('keeps the events around a fault, and omits the others, if only one block of events fits in the page', () => {
    const recording = new RunRecording();
    // One step per millisecond fills three blocks.
    for (let atMs = 0; atMs < 60_000; atMs += 1) recording.observe({ atMs, replica: 'n1', kind: 'wiped' });
    const injections = [{ atMs: 30_000, healedAtMs: 31_000, what: 'pause: n1', on: ['n1'] }];
    const result = passedRun({ virtualMs: 60_000, injections, leaders: [] });
    const sizes = buildPageData(result, recording).blocks.map((block) => block?.bytes.length ?? 0);

    const { timeline, blocks } = buildPageData(result, recording, Math.max(...sizes));
    expect(blocks.map((block) => block !== null)).toEqual([false, true, false]);
    expect(timeline.blocks.map(({ isKept }) => isKept)).toEqual([false, true, false]);
  });

  it('shows an instantaneous fault as a point in time, and an unhealed fault until the end of the run', () => {
    const fault = (atMs: number, healedAtMs: number | null, what: string) => ({
      atMs,
      healedAtMs,
      what,
      on: ['n1'],
    });
    const injections = [
      fault(1_000, null, 'disk: the next write of n1 fails'),
      fault(2_000, 9_000, 'pause: n1'),
      fault(50_000, null, 'partition: n1 cut off from n2, n3'),
    ];
    const result = passedRun({ virtualMs: 100_000, injections });
    const page = formatPage([result], { result, recording: new RunRecording() });
    expect(
      embeddedIn<TimelineData>(page, 'timeline').faults.map(({ fromMs, toMs }) => [fromMs, toMs]),
    ).toEqual([
      [1_000, 1_000],
      [2_000, 9_000],
      [50_000, 100_000],
    ]);
  });

  it('escapes HTML in the text of a result', () => {
    const hostile = '</title></script><script>alert("1")</script>&amp;';
    const result = violatedRun({
      scenario: hostile,
      file: hostile,
      injections: [{ atMs: 1, healedAtMs: null, what: hostile, on: [hostile] }],
      violation: { checker: hostile, message: hostile, atMs: 5 },
      trace: [hostile],
    });
    const page = formatPage([result, result], { result, recording: new RunRecording() });
    expect(page).not.toContain('<script>');
    expect(page).toContain('&lt;script&gt;alert(&quot;1&quot;)&lt;/script&gt;&amp;amp;');
  });

  it('shows no timeline but only a table of results, with violations first, if the events of no run were recorded', () => {
    const page = formatPage([passedRun(), violatedRun({ seed: 8 })], null);
    expect([...page.matchAll(/<tr><td>[^<]*<\/td><td>(\d)/g)].map(([, seed]) => seed)).toEqual(['8', '7']);
    expect(page).toContain('kontiki run scenarios/partition-leader.yaml --seed 8');
    expect(page).not.toContain('<canvas');
  });
});
