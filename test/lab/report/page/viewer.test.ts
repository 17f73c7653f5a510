import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { formatPage, type RecordedRun } from '../../../../lab/report/page/page.ts';
import { buildPageData } from '../../../../lab/report/page/page-data.ts';
import { barOf, layoutOf } from '../../../../lab/report/viewer/layout.ts';
import { itInBrowser } from '../../../browser/browser.ts';
import { temporaryFolderForFile } from '../../../support/folders.ts';
import { recordedRun } from './recorded-run.ts';

const folder = temporaryFolderForFile();

const partition = `duration: 6s
timeline:
  - {at: 2s, for: 3s, partition: leader}
`;

let partitioned: Promise<RecordedRun> | null = null;

function fileOf(recorded: RecordedRun): string {
  const file = join(folder, `${recorded.result.scenario}.html`);
  writeFileSync(file, formatPage([recorded.result], recorded));
  return file;
}

/** Returns the colours at some points of the canvas, each named after its CSS variable. */
async function coloursAt(page: Page, points: readonly (readonly [share: number, y: number])[]) {
  return page.evaluate<string[]>(`(() => {
    const canvas = document.querySelector('canvas');
    // Read the pixels only once: the browser warns about repeated reads.
    const pixels = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
    const style = getComputedStyle(canvas);
    const names = ['leader', 'follower', 'fault-back', 'field', 'back'];
    const known = Object.fromEntries(names.map((name) => {
      const [red, green, blue] = style.getPropertyValue('--' + name).match(/[0-9a-f]{2}|[0-9a-f]/gi).map((part) => parseInt(part.length === 1 ? part + part : part, 16));
      return [[red, green, blue].join(), name];
    }));
    return ${JSON.stringify(points)}.map(([share, y]) => {
      const at = 4 * (Math.round(y) * canvas.width + Math.round(share * canvas.width));
      const [red, green, blue, there] = pixels.data.subarray(at, at + 4);
      return there === 0 ? 'nothing' : known[[red, green, blue].join()] ?? [red, green, blue].join();
    });
  })()`);
}

itInBrowser(
  'the timeline renders a partition: two successive leaders, the fault, and the gap in throughput',
  async (open) => {
    partitioned ??= recordedRun(partition);
    const recorded = await partitioned;
    const { result, recording } = recorded;
    const { timeline } = buildPageData(result, recording);
    const page = await open(fileOf(recorded));
    await page.getByText('0.000 s to').waitFor();

    const [first, second] = result.leaders;
    const [fault] = result.injections;
    const layout = layoutOf(timeline);
    const point = (atMs: number, y: number) => [atMs / timeline.endMs, y] as const;
    const laneOf = (replica = '') => {
      const band = layout.lanes[timeline.lanes.findIndex((lane) => lane.replica === replica)];
      // Sample a row of the bar that has no label text.
      return band === undefined ? -1 : barOf(band, false).top + 6;
    };
    const before = (fault?.atMs ?? 0) - 200;
    const after = (second?.atMs ?? 0) + 200;
    const healed = fault?.healedAtMs ?? 0;
    const { fromMs = 0, toMs = 0 } = timeline.outage ?? {};
    const served = layout.throughput.top + layout.throughput.height - 3;
    const expected = [
      [point(before, laneOf(first?.replica)), 'leader'],
      [point(before, laneOf(second?.replica)), 'follower'],
      [point(after, laneOf(second?.replica)), 'leader'],
      // The row that shows the fault.
      [point(before, 4), 'nothing'],
      [point(healed - 50, 4), 'fault-back'],
      [point(healed + 50, 4), 'nothing'],
      // The throughput chart.
      [point(fromMs - 150, served), 'leader'],
      [point(toMs + 150, served), 'leader'],
    ] as const;
    const gap = point((fromMs + toMs) / 2, served);
    const [inGap, ...colours] = await coloursAt(page, [gap, ...expected.map(([where]) => where)]);
    expect(colours).toEqual(expected.map(([, colour]) => colour));
    expect(inGap).not.toBe('leader');
  },
);

itInBrowser(
  'the keyboard alone can zoom to an event, show its messages and state changes, and step through the run',
  async (open) => {
    partitioned ??= recordedRun(partition);
    const recorded = await partitioned;
    const second = recorded.result.leaders[1];
    const page = await open(fileOf(recorded), { colorScheme: 'dark' });
    await page
      .getByRole('button', { name: `${second?.replica} elected in term ${second?.term}` })
      .press('Enter');
    const moment = page.locator('#moment');
    await moment.getByRole('heading', { name: `At ${((second?.atMs ?? 0) / 1000).toFixed(6)} s` }).waitFor();
    expect(await moment.locator('mark').allTextContents()).toContain('leader');
    expect(await moment.getByRole('listitem').allTextContents()).toContainEqual(
      expect.stringMatching(/VoteResponse term=\d granted$/),
    );
    await page.locator('#run').focus();
    const heading = await moment.getByRole('heading').textContent();
    await page.keyboard.press('.');
    await expect.poll(() => moment.getByRole('heading').textContent()).not.toBe(heading);
    await page.keyboard.press(',');
    await expect.poll(() => moment.getByRole('heading').textContent()).toBe(heading);
    await page.keyboard.press('0');
    await page.getByText('0.000 s to').waitFor();
  },
);

itInBrowser(
  'the report lists the operations that are not linearizable, each with its time range',
  async (open) => {
    // The replicas assume at most 10% clock drift, but the leader's clock runs at a fifth of true speed, so
    // it serves stale reads.
    const recorded =
      await recordedRun(`cluster: {clock-drift: 10%, election-timeout: 500ms..1s, heartbeat: 100ms}
workload: {clients: 40, operations-per-second: 60, keys: 2, reads: lease, mix: {read: 3, write: 2}, timeout: 200ms}
duration: 6s
timeline:
  - {at: 2s, for: 3s, clock: {on: leader, rate: 0.2}}
  - {at: 2s, for: 3s, partition: leader}
`);
    expect(recorded.result.violation?.checker).toBe('linearizability');
    const page = await open(fileOf(recorded));
    const operations = page.getByRole('figure').getByRole('listitem');
    const labels = await operations.allTextContents();
    expect(labels.length).toBeGreaterThan(1);
    for (const one of labels) {
      const [, what = '?'] = /^(client \d+ .*?) \d+\.\d+ s to/.exec(one) ?? [];
      expect(recorded.result.violation?.message).toContain(what);
    }
  },
);
