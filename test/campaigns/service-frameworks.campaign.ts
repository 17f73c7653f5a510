// Runs the files of the guide to frameworks in Next.js and SvelteKit under faults, with their page open in Chromium.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { itInBrowser } from '../browser/browser.ts';
import { temporaryFolder } from '../support/folders.ts';
import { Instance, PATIENTLY } from './frameworks/instance.ts';
import { frameworkProject, NEXT, next, VITE } from './frameworks/project.ts';
import { ScoresPage } from './frameworks/scores-page.ts';
import { openViewer, type Viewer } from './frameworks/viewer.ts';
import { Writer } from './frameworks/writer.ts';
import { hasNginx, startNginx } from './nginx.ts';

const STALE_MS_MAX = 15_000;
/** nginx closes a stream that is silent for 60 s. */
const IDLE_MS = 65_000;
const KONTIKI = 'node_modules/kontiki/dist/cli/main.js';
/** A variable selects the code, so that a deploy needs no second build. */
const VERSION_2 = `versions: !process.env.VERSION_2 ? {} : { 2: {
  migrate(db) { for (const score of db.scores.list()) db.scores.put({ ...score, points: score.points * 1000 }); },
} },
`;
const project = frameworkProject();

/** Waits until the page is live with a write that is later than all that are acknowledged now. */
async function follows(viewer: Viewer, writer: Writer): Promise<void> {
  await expect.poll(viewer.liveTotal, PATIENTLY).toBeGreaterThan(writer.total + 5);
}

async function expectRightTotal(viewer: Viewer, writer: Writer): Promise<void> {
  await writer.pause();
  const lagOf = async () => ((await writer.add(0)) ?? Number.NaN) - viewer.liveTotal();
  await expect.poll(lagOf, PATIENTLY).toBe(0);
  const total = viewer.liveTotal();
  expect(await viewer.page.locator('p').first().textContent()).toBe(`${total} (live)`);
  // A write whose outcome is unknown may count, but a lost write would repeat a total.
  const totals = writer.acknowledged.map((write) => write.total);
  expect(totals).toEqual([...new Set(totals)].sort((a, b) => a - b));
  expect(total).toBeGreaterThanOrEqual(writer.total);
  expect(total).toBeLessThanOrEqual(writer.attempts);
  const staleMs = viewer.longestStaleMs(writer.acknowledged);
  console.log(
    `${totals.length} of ${writer.attempts} writes acknowledged, live while stale for at most ${staleMs} ms`,
  );
  expect(staleMs).toBeLessThanOrEqual(STALE_MS_MAX);
}

async function startMembers(args: readonly string[]): Promise<Instance[] & { endpoints: string }> {
  const ports = await freePorts(6);
  const KONTIKI_ENDPOINTS = [0, 1, 2].map((at) => `n${at}=127.0.0.1:${ports[3 + at]}`).join();
  const instances = [0, 1, 2].map((at) => {
    const member = { KONTIKI_ENDPOINTS, KONTIKI_ID: `n${at}`, KONTIKI_DIRECTORY: temporaryFolder() };
    return new Instance(project, args, ports[at], {
      ...member,
      NODE_ENV: 'production',
      PROTOCOL_HEADER: 'x-forwarded-proto',
    });
  });
  const [first, ...others] = instances;
  first.start();
  await first.answers('live');
  await first.answers('ready', 503);
  // The others get no request yet, so only their start-up hooks can start the members that the first waits for.
  for (const instance of others) instance.start();
  for (const instance of instances) await instance.answers('ready');
  return Object.assign(instances, { endpoints: KONTIKI_ENDPOINTS });
}

/** Returns the instance to which nginx has passed the page's stream. */
async function serverOfPage(instances: readonly Instance[]): Promise<Instance> {
  await expect.poll(() => instances.map(({ streams }) => streams).sort(), PATIENTLY).toEqual([0, 0, 1]);
  return instances.find(({ streams }) => streams === 1);
}

describe.skipIf(!hasNginx).each([
  ['Next.js', NEXT, next('start')],
  ['SvelteKit', VITE, ['build']],
])('three instances of a build of %s with nginx in front', (_, tool, args) => {
  itInBrowser('the page follows a kill, a freeze, an idle minute and a rolling restart', async () => {
    await project.node(tool, 'build');
    const instances = await startMembers(args);
    const url = await startNginx(instances.map(({ port }) => port));
    const [viewer, writer] = [await openViewer(url), new Writer(url)];
    writer.resume();
    await follows(viewer, writer);
    const loaded = viewer.requests.length;

    const killed = await serverOfPage(instances);
    await killed.stop('SIGKILL');
    await follows(viewer, writer);
    killed.start();
    await killed.answers('ready');

    const frozen = await serverOfPage(instances);
    frozen.signal('SIGSTOP');
    await follows(viewer, writer);
    frozen.signal('SIGCONT');
    await frozen.answers('ready');

    // A server without a majority could send keep-alives for ever, although it would miss the writes of the others.
    const cutOff = await serverOfPage(instances);
    const others = instances.filter((instance) => instance !== cutOff);
    for (const instance of others) instance.signal('SIGSTOP');
    await expect.poll(viewer.liveTotal, { ...PATIENTLY, timeout: STALE_MS_MAX }).toBe(-1);
    for (const instance of others) instance.signal('SIGCONT');
    await follows(viewer, writer);

    await writer.pause();
    const requestsBefore = viewer.requests.length;
    await sleep(IDLE_MS);
    expect(viewer.requests.slice(requestsBefore)).toEqual([]);
    expect(viewer.liveTotal()).toBeGreaterThanOrEqual(writer.total);
    writer.resume();

    for (const instance of instances) {
      await follows(viewer, writer);
      await instance.stop('SIGTERM');
      instance.start();
      await instance.answers('ready');
    }
    await follows(viewer, writer);

    await expectRightTotal(viewer, writer);
    const shown = viewer.history.map(({ total }) => total);
    expect(shown).toEqual(shown.toSorted((a, b) => a - b));
    expect(new Set(viewer.requests.slice(loaded))).toEqual(new Set([`${url}values?v=total%3A`]));
    expect(viewer.problems()).toEqual([]);
  });

  itInBrowser('twenty values and a form outlast a kill, a deploy, an activation and a logout', async () => {
    project.edit('counter.js', '  queries: {', `${VERSION_2}  queries: {`);
    await project.node(tool, 'build');
    const instances = await startMembers(args);
    const url = await startNginx(instances.map(({ port }) => port));
    const ada = await ScoresPage.open(url);
    await ada.logIn('Ada');
    await ada.shows({});
    await serverOfPage(instances);
    expect(await ada.add(1, 11)).toBe('at most 10 points');
    expect(await ada.add(1, 7)).toBe('saved');
    await ada.shows({ 1: 7 });
    expect(await ada.renderedByServer()).toMatch(/<li[^>]*>7</);

    const killed = await serverOfPage(instances);
    await killed.stop('SIGKILL');
    await ada.addUntilSaved(2, 2);
    await ada.shows({ 1: 7, 2: 2 });
    killed.start();
    await killed.answers('ready');

    const statuses: (number | string)[] = [];
    const visit = () => fetch(`${url}live`).then(({ status }) => status, String);
    const visits = setInterval(async () => statuses.push(await visit()), 100);
    onTestFinished(() => clearInterval(visits));
    ada.statuses.length = 0;
    for (const instance of instances) {
      await instance.stop('SIGTERM');
      instance.start({ VERSION_2: 'true' });
      await instance.answers('ready');
      await ada.addUntilSaved(3, 1);
    }
    clearInterval(visits);
    await ada.shows({ 1: 7, 2: 2, 3: 3 });
    expect(new Set(statuses)).toEqual(new Set([200]));
    expect(ada.statuses).not.toContain(502);
    await serverOfPage(instances);

    // The first document must not show a migrated score, and is replaced by a reload.
    await project.node(KONTIKI, 'upgrade', '2', '--group', 'machine', '--endpoints', instances.endpoints);
    await ada.shows({ 1: 7000, 2: 2000, 3: 3000 });
    expect(ada.shown.map((texts) => [...texts].includes('7000'))).toEqual([false, true]);

    const bob = await ScoresPage.open(url);
    await bob.logIn('Bob');
    await bob.shows({});
    const edited = await bob.firstEvents(
      `score:${JSON.stringify({ round: 1, user: 'Ada' })}`,
      'score:1',
      'logins:',
    );
    expect(edited).toEqual([
      [400, null],
      [200, 0],
      [404, null],
    ]);

    // The logout comes from another tab, so only the stream can tell this page.
    await ada.logOutElsewhere();
    await expect.poll(() => ada.scores(), PATIENTLY).toEqual(Array(20).fill('… (not live)'));
    await ada.logOut();
    ada.shown.at(-1).clear();
    await ada.logIn('Bob');
    await ada.shows({});
    expect([ada.shown.length, [...ada.shown.at(-1)]]).toEqual([2, ['0']]);
    expect([...ada.problems(), ...bob.problems()]).toEqual([]);
    console.log(`${statuses.length} visits during the deploy, all with the status 200`);
  });
});

describe.each([
  ['Next.js', next('dev')],
  ['SvelteKit', [VITE, 'dev']],
])('the development server of %s', (_, args) => {
  itInBrowser('the page follows a hot reload, a freeze, a kill and a restart', async () => {
    onTestFinished(() => rmSync(join(project.cwd, 'kontiki-data'), { recursive: true, force: true }));
    const [port] = await freePorts(1);
    const server = new Instance(project, args, port);
    server.start();
    await server.answers('ready');
    const [viewer, writer] = [await openViewer(server.url), new Writer(server.url)];
    writer.resume();
    await follows(viewer, writer);
    expect(viewer.problems()).toEqual([]);

    project.edit('counter.js', 'cannot fall', 'must not fall');
    const refusal = async () => (await writer.post(-1)).json();
    await expect.poll(refusal, PATIENTLY).toBe('the total must not fall');
    await follows(viewer, writer);

    server.signal('SIGSTOP');
    await expect.poll(viewer.liveTotal, { ...PATIENTLY, timeout: STALE_MS_MAX }).toBe(-1);
    server.signal('SIGCONT');
    await follows(viewer, writer);

    for (const signal of ['SIGKILL', 'SIGINT'] as const) {
      await server.stop(signal);
      server.start();
      await server.answers('ready');
      await follows(viewer, writer);
    }
    await expectRightTotal(viewer, writer);
  });
});
