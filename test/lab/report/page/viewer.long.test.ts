import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { formatPage, type RecordedRun } from '../../../../lab/reports/report/page/page.ts';
import { buildPageData } from '../../../../lab/reports/report/page/page-data.ts';
import { latencyAt } from '../../../../lab/reports/report/viewer/charts.ts';
import { barOf, layoutOf } from '../../../../lab/reports/report/viewer/layout.ts';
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

/** Opens the report of a partition in a laptop's window, with a function that points at a time and a height of the timeline. */
async function onLaptop(open) {
  partitioned ??= recordedRun(partition);
  const recorded = await partitioned;
  const { timeline } = buildPageData(recorded.result, recorded.recording);
  const page: Page = await open(fileOf(recorded), { viewport: { width: 1280, height: 800 } });
  await page.getByText('0.000 s to').waitFor();
  const pointAt = async (atMs: number, y: number) => {
    const box = await page.locator('canvas').boundingBox();
    const pointer = { x: box.x + (atMs / timeline.endMs) * box.width, y: box.y + y };
    await page.mouse.move(pointer.x, pointer.y);
    return pointer;
  };
  return { ...recorded, timeline, layout: layoutOf(timeline), page, pointAt };
}

itInBrowser('the details of a fault, a replica, a call and a chart appear at the pointer', async (open) => {
  const { result, recording, timeline, layout, page, pointAt } = await onLaptop(open);
  const [{ what, atMs, on }] = result.injections;
  const lost = recording.operations.find(({ outcome }) => outcome.kind !== 'ok');
  const lane = layout.lanes[timeline.lanes.findIndex(({ replica }) => replica === on[0])];
  const tooltip = page.getByRole('tooltip');
  for (const [pointedMs, y, text] of [
    [atMs + 1000, 8, `${what}, ${(atMs / 1000).toFixed(3)} s to`],
    [atMs - 1000, lane.top + 20, `${on[0]}: leader in term ${result.leaders[0].term}`],
    [
      lost.calledAtMs,
      latencyAt(layout, lost.outcome.atMs - lost.calledAtMs),
      `(${lost.outcome.error}, at ${on[0]})`,
    ],
    [atMs + 300, layout.throughput.top + 30, 'acknowledged operations: 0, or 0 per second'],
    [timeline.endMs - 20, layout.indexes.top + 10, 'n3: commit index '],
  ]) {
    const pointer = await pointAt(pointedMs, y);
    await tooltip.filter({ hasText: text }).waitFor({ timeout: 5000 });
    const box = await tooltip.boundingBox();
    expect(Math.min(Math.abs(box.x - pointer.x), Math.abs(box.x + box.width - pointer.x))).toBeLessThan(20);
    expect(Math.min(Math.abs(box.y - pointer.y), Math.abs(box.y + box.height - pointer.y))).toBeLessThan(20);
    expect(box.x + box.width).toBeLessThanOrEqual(1280);
    expect(box.y + box.height).toBeLessThanOrEqual(800);
  }
  await page.mouse.move(5, 5);
  await tooltip.waitFor({ state: 'hidden' });
});

itInBrowser('a zoomed report names the message at the pointer, and no label covers another', async (open) => {
  const recorded = await recordedRun(
    `cluster: {replicas: 7}\nduration: 2s\ntimeline: [{at: 500ms, for: 1s, crash: leader}]`,
  );
  const page = await open(fileOf(recorded), { viewport: { width: 1366, height: 1200 } });
  await page.getByText('0.000 s to').waitFor();
  // Each frame sets the canvas's width first.
  await page.evaluate(`{
    const canvas = document.querySelector('canvas');
    const context = canvas.getContext('2d');
    const { fillText, scale, moveTo } = context;
    context.moveTo = (x, y) => ((context.from = { x, y }), moveTo.call(context, x, y));
    // Only the head of an arrow is a filled path.
    context.fill = () => heads.push(context.from);
    context.scale = (...args) => ((window.texts = []), (window.heads = []), scale.apply(context, args));
    context.fillText = (text, x, y) => (texts.push({ text, x, y, end: x + context.measureText(text).width }), fillText.call(context, text, x, y));
  }`);
  await page.getByRole('button', { name: /elected in term 3/ }).click();
  await page.waitForFunction('window.texts?.some(({ text }) => /Vote|Append/.test(text))');
  const texts = await page.evaluate<{ text: string; x: number; y: number; end: number }[]>('texts');
  const labels = texts.filter(({ text }) => /^(lost|write|[A-Z][a-z]+[A-Z]|Heartbeat)/.test(text));
  expect(labels).not.toEqual([]);
  const { lanes } = layoutOf(buildPageData(recorded.result, recorded.recording).timeline);
  for (const one of labels) {
    const covered = texts.filter(({ x, y, end }) => x < one.end && one.x < end && Math.abs(y - one.y) < 12);
    expect(covered).toEqual([one]);
    const bars = lanes.map((lane) => barOf(lane, true));
    expect(bars.filter(({ top, height }) => one.y + 6 > top && one.y - 6 < top + height)).toEqual([]);
  }
  await page.keyboard.press('Escape');
  await page.locator('#moment .states').waitFor({ state: 'hidden' });
  await page.evaluate(
    'new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))',
  );
  const [label] = (await page.evaluate<typeof texts>('texts')).filter(({ text }) =>
    /^(lost: )?([A-Z][a-z]+[A-Z]|Heartbeat)/.test(text),
  );
  const box = await page.locator('canvas').boundingBox();
  const head = await page.evaluate<{ x: number; y: number }>('heads.find(({ x }) => x > 100 && x < 1200)');
  for (const { x, y } of [{ x: label.x + 20, y: label.y }, head]) {
    await page.mouse.move(5, 5);
    await page.mouse.move(box.x + x, box.y + y);
    await page
      .getByRole('tooltip')
      .filter({ hasText: /^n\d -> n\d .* s, (took|lost)/s })
      .waitFor({ timeout: 5000 });
  }
});

itInBrowser('the keys of a report need no click, and a click answers inside the window', async (open) => {
  const { page, pointAt } = await onLaptop(open);
  await page.keyboard.press('+');
  await page.getByText('0.000 s to').waitFor({ state: 'hidden' });
  await page.keyboard.press('0');
  const { x, y } = await pointAt(1000, 60);
  await page.mouse.click(x, y);
  const states = page.locator('#moment .states');
  const box = await states.boundingBox();
  expect(box.y + box.height).toBeLessThanOrEqual(800);
  await page.keyboard.press('Escape');
  await states.waitFor({ state: 'hidden' });
});

it('the report gives the error message and the replica of an outside client, also if it knew only addresses', async () => {
  const { result, recording } = await recordedRun(`${partition}workload: {outside: all, timeout: 500ms}`);
  const [{ atMs, on }] = result.injections;
  const before = recording.operations.filter(
    ({ calledAtMs }) => calledAtMs > atMs - 1000 && calledAtMs < atMs,
  );
  expect(before.map(({ client }) => client)).toContain(2);
  expect(new Set(before.map(({ replica }) => replica))).toEqual(new Set(on));
  const lost = recording.operations.find(({ outcome }) => outcome.kind === 'unknown');
  expect(recording.describeOperation(lost)).toMatch(
    new RegExp(`\\(OutcomeUnknown: the command may or may not be applied: .*, at ${on[0]}\\)$`),
  );
});

itInBrowser(
  'at 1366 by 768, the time axis is visible with and without the panel of a moment',
  async (open) => {
    partitioned ??= recordedRun(partition);
    const page = await open(fileOf(await partitioned), { viewport: { width: 1366, height: 768 } });
    const isAxisOnTop = `(() => {
    const box = document.querySelector('#axis span:nth-child(2)')?.getBoundingClientRect();
    return box && document.elementFromPoint(box.x + 5, box.y + box.height / 2)?.closest('#axis') != null;
  })()`;
    await page.waitForFunction(isAxisOnTop, null, { timeout: 5000 });
    await page.locator('canvas').click({ position: { x: 500, y: 60 } });
    await page.locator('#moment .states').waitFor();
    await page.waitForFunction(isAxisOnTop, null, { timeout: 5000 });
  },
);
