// Operates the service template, with SQL and TLS, by the commands in the guide. The steps that the guide gives in prose,
// such as moving a directory, are written out here.
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Deployment, PATIENTLY } from './service-operations/deployment.ts';
import { Load, type Write } from './service-operations/load.ts';

const MEMBERS = ['n1', 'n2', 'n3'];
const ADDED = ['n4', 'n5'];
const CLIENTS = ['c1', 'c2', 'c3', 'c4', 'c5'];
const ALL = [...MEMBERS, ...CLIENTS];
const STATUS = 'kontiki status';

it.skipIf(process.platform === 'win32')(
  'the template survives the loss of all disks, growth to five, and the loss of a majority',
  async () => {
    const site = new Deployment();
    await site.assignAddresses(MEMBERS);
    await site.run('kontiki init shop');
    await site.createSecret();
    for (const id of ALL) site.start(id);
    await timed('first start', () => site.ready(ALL));
    const load = new Load(site, ALL);
    onTestFinished(() => void load.stop());
    await load.progress(ALL);
    await expectHealthy(site, MEMBERS);

    const saved = await backUp(site, load);
    const restoredAt = await loseAllDisks(site, load, saved);
    // The survivor acknowledges later writes in both groups, so its logs hold all of these.
    const beforeGrowth = [...saved, ...load.acknowledged.slice(restoredAt)];
    await grow(site, load, beforeGrowth);
    await loseMajority(site, load, beforeGrowth);

    await load.stop();
    const lost = await load.missingOn('c1', load.acknowledged.slice(restoredAt));
    console.log(`the recovery lost ${lost.length} acknowledged rows and keys`);
    console.log(`${load.acknowledged.length} writes were acknowledged, and ${load.failures.length} failed`);
    for (const id of [...CLIENTS, ...MEMBERS]) expect(await site.stop([id], 'SIGTERM'), id).toEqual([0]);
  },
);

/** Returns the writes that were acknowledged before the backup began. */
async function backUp(site: Deployment, load: Load): Promise<Write[]> {
  expect(site.commandsOf('kontiki backup')).toHaveLength(1);
  const saved = [...load.acknowledged];
  console.log(await timed(`backup after ${saved.length} writes`, () => site.run('kontiki backup')));
  await site.run('kontiki verify');
  return saved;
}

/** Returns the number of writes that the lost cluster had acknowledged. */
async function loseAllDisks(site: Deployment, load: Load, saved: readonly Write[]): Promise<number> {
  await load.progress(ALL);
  const unsavedFrom = load.acknowledged.length;
  await load.progress(ALL);
  console.log(`${load.failures.length} writes failed before the first outage`);
  await destroy(site, MEMBERS);
  await expectOutage(site);
  expect(site.commandsOf('kontiki restore')).toHaveLength(1);
  await timed('restore', () => site.run('kontiki restore'));
  const former = [...load.acknowledged];
  await timed('members ready after the restore', () => startFrom(site, 'restored'));
  await timed('clients ready after that, without a restart', () => site.ready(CLIENTS));
  await load.progress(ALL);

  const unsaved = former.slice(unsavedFrom).filter(({ kind }) => kind !== 'visits');
  for (const id of ALL) {
    expect(await load.missingOn(id, saved), id).toEqual([]);
    // The mirrors of the running clients must also forget what the backup does not have.
    expect(await load.missingOn(id, unsaved), id).toHaveLength(unsaved.length);
  }
  expectContinuation(saved, former, load.acknowledged.slice(former.length));
  for (const id of CLIENTS) expect(site.logOf(id)).toContain('now uses cluster');
  await expectHealthy(site, MEMBERS);
  return former.length;
}

async function grow(site: Deployment, load: Load, kept: readonly Write[]): Promise<void> {
  const failedBefore = load.failures.length;
  await site.assignAddresses(ADDED);
  for (const id of ADDED) site.start(id);
  await timed('growth to five', () => site.run('kontiki member add'));
  await site.ready(ADDED);
  await load.progress(ALL);
  for (const id of ADDED) expect(await load.missingOn(id, kept), id).toEqual([]);
  await expectHealthy(site, [...MEMBERS, ...ADDED]);
  console.log(`${load.failures.length - failedBefore} writes failed during the growth`);
}

/** Only n2 is left. The other new members have new addresses, which the clients cannot know. */
async function loseMajority(site: Deployment, load: Load, kept: readonly Write[]): Promise<void> {
  await destroy(site, ['n1', 'n3', ...ADDED]);
  expect(await expectOutage(site)).toContain('kontiki recover');
  expect(await timed('shutdown without a majority', () => site.stop(['n2'], 'SIGTERM'))).toEqual([0]);
  mkdirSync(join(site.folder, 'left'));
  renameSync(site.directoryOf('n2'), join(site.folder, 'left/n2'));
  site.dropAddresses(ADDED);
  await site.assignAddresses(['n1', 'n3']);
  const { code, output } = await site.attempt('kontiki recover left');
  expect([code, output]).toEqual([4, expect.stringContaining('A job may be recorded as done')]);
  await timed('recover', () => site.run('kontiki recover left', /--confirm \S+/.exec(output)?.[0]));
  const former = [...load.acknowledged];
  await timed('members ready after the recovery', () => startFrom(site, 'recovered'));

  for (const id of CLIENTS) {
    expect((await site.request(id, 'GET', '/ready')).status).toBe(503);
    await expect.poll(() => site.logOf(id)).toContain('restart this instance with their KONTIKI_ENDPOINTS');
  }
  const codes = await timed('shutdown of the clients', () => site.stop(CLIENTS, 'SIGTERM'));
  expect(codes).toEqual(CLIENTS.map(() => 0));
  for (const id of CLIENTS) site.start(id);
  await site.ready(CLIENTS);
  await load.progress(ALL);
  for (const id of ['n1', 'c1']) expect(await load.missingOn(id, kept), id).toEqual([]);
  expectContinuation(kept, former, load.acknowledged.slice(former.length));
  await expectHealthy(site, MEMBERS);
}

async function destroy(site: Deployment, ids: readonly string[]): Promise<void> {
  await site.stop(ids, 'SIGKILL');
  for (const id of ids) rmSync(site.directoryOf(id), { recursive: true });
}

async function startFrom(site: Deployment, out: string): Promise<void> {
  for (const id of MEMBERS) {
    renameSync(join(site.folder, out, id), site.directoryOf(id));
    site.start(id);
  }
  await site.ready(MEMBERS);
}

/** Every client stays alive, and logs what to do. Returns the output of `status`. */
async function expectOutage(site: Deployment): Promise<string> {
  const warnings = CLIENTS.map(async (id) => {
    const from = site.logOf(id).length;
    await expect
      .poll(() => site.logOf(id).slice(from), PATIENTLY)
      .toContain('Check that a majority of the members');
    expect((await site.request(id, 'GET', '/live')).status).toBe(200);
  });
  await timed('all clients have logged the outage', () => Promise.all(warnings));
  const { code, output } = await site.attempt(STATUS);
  expect(code, output).toBe(3);
  return output;
}

/** The job runs, and both groups have these voters. */
async function expectHealthy(site: Deployment, ids: readonly string[]): Promise<void> {
  const lastRun = async (): Promise<number> =>
    Date.parse(JSON.parse((await site.request('c1', 'GET', '/report')).text)?.scheduledFor);
  await expect.poll(lastRun, PATIENTLY).toBeGreaterThan(Date.now());
  // On a busy machine, `status` rightly reports a member that lags for a moment. Each such report is printed.
  const output = await vi.waitFor(async () => {
    const status = await site.attempt(STATUS);
    if (status.code !== 0) console.log(status.output);
    expect(status.code).toBe(0);
    return status.output;
  }, PATIENTLY);
  expect(output.match(/^(default|sql) .* (leader|follower) /gm), output).toHaveLength(2 * ids.length);
}

/** The counters continue from the kept writes. Revisions, which rise with the fencing tokens, exceed even the lost ones. */
function expectContinuation(kept: readonly Write[], former: readonly Write[], later: readonly Write[]): void {
  const revisions = (writes: readonly Write[]): number[] =>
    writes.flatMap(({ answer }) => answer.revision ?? []);
  expect(revisions(later)).not.toEqual([]);
  expect(Math.min(...revisions(later))).toBeGreaterThan(Math.max(...revisions(former)));
  for (const id of ALL) {
    const isVisit = ({ kind, name }: Write): boolean => kind === 'visits' && name === id;
    expect(later.find(isVisit)?.answer.visits, id).toBeGreaterThan(
      Number(kept.findLast(isVisit)?.answer.visits),
    );
  }
}

async function timed<T>(step: string, work: () => Promise<T>): Promise<T> {
  const startedAt = performance.now();
  const result = await work();
  console.log(`${step}: ${((performance.now() - startedAt) / 1000).toFixed(1)} s`);
  return result;
}
