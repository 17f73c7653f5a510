import { fileURLToPath } from 'node:url';
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { playgroundCommand } from '../../cli/lab/starting/playground.ts';
import { encodeLink } from '../../lab/reports/playground/permalink.ts';
import { Run } from '../../lab/reports/playground/run.ts';
import { suggest } from '../../lab/reports/playground/suggest.ts';
import { parseScenario } from '../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../lab/scenarios/runner/run-scenario.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { itInBrowser } from './browser.ts';

/** Returns the path of the page that `kontiki playground` prints. `npm run build` creates that file. */
function pageFile(): string {
  const machine = testMachine();
  expect(playgroundCommand({}, machine)).toBe(0);
  return fileURLToPath(/file:\S+/.exec(machine.printed.join(''))?.[0] ?? '');
}

const leader = (page: Page) => page.getByRole('button', { name: /^n\d leader/ });
const click = (page: Page, name: string | RegExp) => page.getByRole('button', { name, exact: true }).click();

/** Sets playback to its highest speed. */
const setMaxSpeed = (page: Page) => page.getByRole('slider', { name: 'Speed' }).press('End');

/** Returns the HTML of the page sections that show the current step. */
const renderedState = (page: Page) =>
  page
    .locator('.picture, .logs, .now, .on-the-way')
    .evaluateAll((parts) => parts.map((part) => part.innerHTML));

it('`kontiki playground` prints the location of the page', () => {
  expect(pageFile()).toMatch(/docs.playground\.html$/);
});

itInBrowser(
  'ten clicks in the playground make the real core elect a leader, lose it and elect another',
  async (open) => {
    const page = await open(pageFile());
    await setMaxSpeed(page);
    for (const name of [
      'Propose a value',
      /^Crash n\d$/,
      /^Restart n\d$/,
      /^Isolate n\d$/,
      'Propose a value to the leader',
      /^Reconnect n\d$/,
    ]) {
      await click(page, name);
    }
    await leader(page).click();
    await click(page, 'Crash');
    await leader(page).waitFor();
    await click(page, 'Pause');
    await click(page, 'Step →');
    const terms = await page.getByRole('button', { name: /^n\d leader, term/ }).getAttribute('aria-label');
    expect(Number(/\d+$/.exec(terms ?? '')?.[0])).toBeGreaterThan(4);
    expect(await page.locator('.logs').textContent()).toMatch(/a2 committed/);
  },
);

itInBrowser(
  'the playground shows the same state after rewinding and replaying, switching histories, or following a link',
  async (open) => {
    const file = pageFile();
    const page = await open(file);
    await setMaxSpeed(page);
    await click(page, 'Propose a value');
    await page.getByRole('button', { name: /^Crash n\d$/ }).waitFor();
    await page.keyboard.press('ArrowRight');
    const before = await renderedState(page);
    for (let times = 0; times < 6; times += 1) await page.keyboard.press('ArrowLeft');
    expect(await renderedState(page)).not.toEqual(before);
    for (let times = 0; times < 6; times += 1) await page.keyboard.press('ArrowRight');
    expect(await renderedState(page)).toEqual(before);

    await page.keyboard.press('ArrowLeft');
    await page.keyboard.press('v');
    await click(page, /^1 \(\d+ steps\)$/);
    expect(await renderedState(page)).toEqual(before);

    await click(page, 'Link to this moment');
    const link = await page.getByRole('textbox').inputValue();
    const other = await open(`${file}${new URL(link).hash}`);
    expect(await renderedState(other)).toEqual(before);
  },
);

itInBrowser('the playground can be operated by keyboard, and describes events in text', async (open) => {
  const page = await open(pageFile());
  await setMaxSpeed(page);
  await leader(page).waitFor();
  await page.keyboard.press('3');
  await page.keyboard.press('c');
  await page.getByRole('status').filter({ hasText: /./ }).waitFor();
  await page.getByRole('button', { name: 'n3 down, term 2' }).waitFor();
  expect(await page.getByRole('list', { name: 'What happened' }).textContent()).toContain('n3 crashes');
  await click(page, 'Open as scenario');
  const text = await page.getByRole('textbox').inputValue();
  expect(parseScenario({ text, file: 'playground' }).timeline.at(-1)?.fault).toMatchObject({
    kind: 'crash',
    on: { ids: ['n3'] },
  });
});

/**
 * A browser script that counts, for each message shown during 12 frames, how many distinct positions it had.
 */
const countMessagePositions = `new Promise((resolve) => {
  const places = new Map();
  let frames = 0;
  const look = () => {
    for (const message of document.querySelectorAll('.picture .message')) {
      const had = places.get(message) ?? new Set();
      places.set(message, had.add(message.getAttribute('transform')));
    }
    frames += 1;
    if (frames < 12) requestAnimationFrame(look);
    else resolve([...places.values()].map((had) => had.size));
  };
  look();
})`;

itInBrowser('playground messages are animated, unless the user prefers reduced motion', async (open) => {
  for (const reducedMotion of ['no-preference', 'reduce'] as const) {
    // Open the run in the middle of its first election.
    const page = await open(`${pageFile()}#5.46_at.5.600`, { reducedMotion });
    await click(page, 'Run');
    const maxPositions = Math.max(...((await page.evaluate(countMessagePositions)) as number[]));
    if (reducedMotion === 'reduce') expect(maxPositions).toBe(1);
    else expect(maxPositions).toBeGreaterThan(1);
  }
});

itInBrowser('the playground fits the width of a phone screen', async (open) => {
  const page = await open(pageFile(), { viewport: { width: 390, height: 800 } });
  await setMaxSpeed(page);
  await leader(page).waitFor();
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
});

/** Returns a link to the end of a run, after `act` has acted on a cluster that has elected its leader. */
function linkAfter(act: (run: Run) => void, replicas = 3): string {
  const run = new Run({ replicas, seed: 1 });
  run.advanceTo(2000);
  act(run);
  return `${pageFile()}#${encodeLink(run.setup, run.actions, run.moment)}`;
}

itInBrowser(
  'the scenario of a crashed and removed follower crashes that follower, and passes',
  async (open) => {
    const page = await open(linkAfter(() => {}));
    const follower = page.getByRole('button', { name: /^n\d follower/ }).last();
    const id = (await follower.getAttribute('aria-label')).slice(0, 2);
    await follower.click();
    for (const name of ['Crash', 'Remove from the cluster', 'Open as scenario']) await click(page, name);
    const { verdict, injections } = await runScenario(
      parseScenario(await page.getByRole('textbox').inputValue()),
      { seed: 1 },
    );
    expect(injections.map(({ what }) => what).slice(-2)).toEqual([
      `crash: ${id}`,
      `membership: remove ${id}`,
    ]);
    expect(verdict).toBe('passed');
  },
);

itInBrowser('the tour waits while its reader reads about the isolated leader', async (open) => {
  const page = await open(pageFile());
  await setMaxSpeed(page);
  for (const name of ['Propose a value', /^Crash n\d$/, /^Restart n\d$/, /^Isolate n\d$/])
    await click(page, name);
  // At this speed, a second is three times as long as an isolated leader lasts.
  await page.waitForTimeout(1000);
  await click(page, /^Propose a value to n\d$/);
  await page.getByRole('button', { name: /^Reconnect n\d$/ }).waitFor();
  expect(await page.locator('.logs .cell').filter({ hasText: /^b/ }).allTextContents()).toEqual([
    expect.stringMatching(/^b\d$/),
  ]);
});

itInBrowser('an idle playground does not say that it has no leader', async (open) => {
  const page = await open(linkAfter((run) => run.goTo(2500)));
  await click(page, 'Run');
  await page.getByRole('button', { name: 'Pause' }).waitFor();
  expect(await page.locator('.now').textContent()).not.toContain('no leader');
});

itInBrowser('a new cluster in the playground has no link to the former one', async (open) => {
  const page = await open(linkAfter((run) => run.goTo(100)));
  await click(page, 'Link to this moment');
  await page.getByText('This link leads to step 100,').waitFor();
  await click(page, '7 replicas');
  await page.getByRole('textbox').waitFor({ state: 'hidden' });
  expect(new URL(page.url()).hash).toBe('');
});

itInBrowser(
  'the playground shows the log of a replica that is ten values behind, also on a phone',
  async (open) => {
    const link = linkAfter((run) => {
      const { leader, replicas } = run.world;
      run.act({ kind: 'cut-off', id: replicas.find((one) => one !== leader).id });
      for (let value = 0; value < 10; value += 1) run.act({ kind: 'propose', to: leader.id });
      run.advanceTo(2300);
    });
    const page = await open(link, { viewport: { width: 390, height: 800 } });
    await page.locator('.logs th.after-gap').waitFor();
    const rows = await page.locator('.logs tbody tr').allTextContents();
    expect(rows.map((row) => row.replaceAll(' committed', '').slice(2)).sort()).toEqual([
      'M1•2',
      'M1•2d2e2f2g2h2i2j2',
      'M1•2d2e2f2g2h2i2j2',
    ]);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
  },
);

const followerOf = ({ world }: Run): string => world.replicas.find((one) => one !== world.leader).id;

itInBrowser(
  'the events stay in the list of a playground that has been idle for two minutes',
  async (open) => {
    for (const kind of ['cut-off', 'crash'] as const) {
      const link = linkAfter((run) => {
        run.act({ kind, id: run.world.leader.id });
        // After the crash of two, the third replica finds no majority.
        if (kind === 'crash') run.act({ kind, id: run.world.replicas.find(({ core }) => core).id });
        run.advanceTo(120_000);
      });
      const events = (await open(link)).getByRole('list', { name: 'What happened' });
      expect(await events.textContent()).toMatch(/(crashes|is isolated).*becomes the leader of term 2/);
    }
  },
);

itInBrowser("the controls and a step's explanation fit into a laptop's window", async (open) => {
  const page = await open(
    linkAfter(() => {}, 7),
    { viewport: { width: 1366, height: 650 } },
  );
  for (const part of ['.picture', '.controls .past', '.now', '.chosen-one']) {
    const { y, height } = await page.locator(part).boundingBox();
    expect(y + height, part).toBeLessThanOrEqual(650);
  }
});

itInBrowser('Tab reaches each replica, and Enter selects it', async (open) => {
  const page = await open(linkAfter(() => {}));
  await page.getByRole('button', { name: 'Propose a value', exact: true }).focus();
  for (const id of ['n1', 'n2', 'n3']) {
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: `${id}: ` }).waitFor({ timeout: 5000 });
  }
});

itInBrowser('an open export follows the actions, also when they are rewound', async (open) => {
  const page = await open(linkAfter(() => {}));
  await click(page, 'Open as scenario');
  const text = () => page.getByRole('textbox').inputValue();
  for (const key of ['2', 'c']) await page.keyboard.press(key);
  await expect.poll(text).toContain('crash: n2');
  await page.keyboard.press('ArrowLeft');
  await expect.poll(text).not.toContain('crash: n2');
});

it.each(['crash', 'cut-off'] as const)('the tour does not ask to repair a removed replica (%s)', (kind) => {
  const run = new Run({ replicas: 5, seed: 1 });
  run.advanceTo(2000);
  const id = followerOf(run);
  run.act({ kind: 'propose', to: run.world.leader.id });
  run.act({ kind: 'crash', id });
  if (kind === 'cut-off') for (const next of ['restart', kind] as const) run.act({ kind: next, id });
  expect(suggest(run).button.action).toMatchObject({ id });
  run.act({ kind: 'remove', id });
  run.advanceTo(3000);
  expect(suggest(run).text).not.toContain(id);
});

itInBrowser('Space runs the playground after a click on a replica, which stays selected', async (open) => {
  const page = await open(linkAfter(() => {}));
  await leader(page).click();
  await page.keyboard.press('Space');
  await page.getByRole('button', { name: 'Pause' }).waitFor({ timeout: 5000 });
  expect(await leader(page).getAttribute('aria-pressed')).toBe('true');
});

itInBrowser('the tour stays at its proposal if a follower has refused one', async (open) => {
  const page = await open(linkAfter(() => {}));
  await page
    .getByRole('button', { name: /^n\d follower/ })
    .first()
    .click();
  await page.keyboard.press('v');
  await page.locator('.now').getByText('refused').first().waitFor();
  expect(await page.locator('.suggested button').textContent()).toBe('Propose a value');
});

itInBrowser(
  'a replica stays isolated when a member is added, also in the exported scenario',
  async (open) => {
    const page = await open(linkAfter(() => {}));
    const follower = page.getByRole('button', { name: /^n\d follower/ }).first();
    const id = (await follower.getAttribute('aria-label')).slice(0, 2);
    await follower.click();
    await click(page, 'Isolate');
    await page.keyboard.press('Escape');
    await click(page, 'Add n4');
    await page.keyboard.press(id.slice(1));
    expect(await page.getByRole('checkbox', { name: 'to n4' }).isChecked()).toBe(false);
    await click(page, 'Open as scenario');
    const text = await page.getByRole('textbox').inputValue();
    expect(text).toContain(`partition: {on: ${id}, from: [n4]}`);
    expect((await runScenario(parseScenario(text), { seed: 1 })).verdict).toBe('passed');
    await click(page, 'Reconnect');
    await page.locator('.link.cut').first().waitFor({ state: 'detached' });
  },
);

itInBrowser('four presses of Tab reach the link to a moment of a long run', async (open) => {
  const page = await open(linkAfter((run) => run.goTo(500)));
  for (let presses = 0; presses < 4; presses += 1) await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await page.getByText('This link leads to step 500,').waitFor({ timeout: 5000 });
  await page.getByRole('textbox').click();
  expect(await page.evaluate('document.activeElement.tagName')).toBe('TEXTAREA');
});
