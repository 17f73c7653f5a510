import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { moduleWith, started } from './support.ts';

const run = async (program: string, env = {}) =>
  (await promisify(execFile)(process.execPath, [moduleWith(program)], { env })).stdout;

it('a temporary member deletes its directory when it closes, fails to start, or its process exits', async () => {
  const folder = temporaryFolder();
  const program = `import { readdirSync } from 'node:fs';
    import { start } from 'kontiki/service';
    const [first] = await Promise.all([start({ temporary: true }), start({ temporary: true })]);
    await start({ temporary: true, module: 'missing.mjs' }).catch(() => {});
    console.log(readdirSync(process.env.TMP).length);
    await first.close();
    console.log(readdirSync(process.env.TMP).length);
    process.exit();`;
  expect(await run(program, { TMP: folder })).toBe('2\n1\n');
  expect(readdirSync(folder)).toEqual([]);
});

it('a standalone member waits for no peer, however long its election timeout', async () => {
  const raft = { electionTimeoutMinMs: 600_000, electionTimeoutMaxMs: 1_200_000 };
  expect((await (await started({ node: { raft } })).readiness()).ok).toBe(true);
});

it('a service works under fake timers, and refuses them on the main thread', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const service = await started({ temporary: true });
  const mirror = await service.kv.mirror('');
  await service.locks.request('one', async (lock) => {
    vi.advanceTimersByTime(3_600_000);
    await service.kv.put('key', 1, { ifLock: lock });
  });
  expect((await service.kv.get('key'))?.value).toBe(1);
  mirror.close();
  await service.close();
  await expect(started({ thread: 'main' })).rejects.toThrow('fake timers');
});

it('fake timers from before the import are refused', async () => {
  const program = `import { mock } from 'node:test';
    mock.timers.enable();
    const { start } = await import('kontiki/service');
    await start({ temporary: true }).catch(({ message }) => console.log(message));`;
  expect(await run(program)).toContain('fake timers have stopped the clock');
});

it('fake timers that were enabled only during the import do no harm', async () => {
  const program = `import { mock } from 'node:test';
    mock.timers.enable();
    const { start } = await import('kontiki/service');
    mock.timers.reset();
    const cluster = await start({ temporary: true });
    console.log(await cluster.locks.request('one', () => 'granted'));
    await cluster.close();`;
  expect(await run(program)).toContain('granted');
});

it('jobs follow a fake date if the timers are real', async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: new Date('2001-06-01') });
  onTestFinished(() => void vi.useRealTimers());
  const { jobs } = await started({ temporary: true });
  jobs.schedule('report', '@yearly', () => {});
  expect((await jobs.run('report')).scheduledFor.getUTCFullYear()).toBe(2001);
});

it('changing the options after the call neither moves a member nor deletes its directory', async () => {
  const folder = temporaryFolder();
  const program = `import { start } from 'kontiki/service';
    const options = { directory: process.env.FOLDER + '/kept' };
    const starting = start(options);
    Object.assign(options, { directory: undefined, temporary: true });
    await (await starting).close();`;
  await run(program, { FOLDER: folder });
  expect(readdirSync(folder)).toEqual(['kept']);
});
