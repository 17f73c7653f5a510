import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { open, readFile, rename } from 'node:fs/promises';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { checkHistory, History, registers, simulate } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { test } from './modules/register.mjs';
import { failureOf } from './support.ts';

describe('a replicated register', () => {
  it.each(['forgets in a crash', 'has no quorum', 'does not write back'])(
    'that %s fails with few faults, and in the same way in another process',
    async (bug) => {
      const { message, cause, replay } = await failureOf(test(bug, { seed: 1 }));
      expect(cause).toMatchObject({ name: 'NotLinearizable' });
      expect(/\nFaults:\n(.*?)\n\n/s.exec(message)?.[1]?.split('\n').length).toBeLessThanOrEqual(4);
      const program = fileURLToPath(new URL('modules/register.mjs', import.meta.url));
      const { stdout } = await promisify(execFile)(process.execPath, [program, bug, replay]);
      expect(stdout.trim()).toBe(message);
    },
  );

  it('without a bug passes a full round', async () => {
    const report = await test('none', { seed: 1 });
    expect([report.coverage, report.warnings]).toEqual([1, undefined]);
  });
});

describe('a counter that is stored by renaming a new file', () => {
  const run = (syncs: string[], faults: ['crash' | 'power-cut']) =>
    simulate({ seed: 1, faults }, async (lab) => {
      let acknowledged = 0;
      lab.worker(async (_self, { directory }) => {
        let count = Number(await readFile(`${directory}/count`, 'utf8').catch(() => 0));
        assert(count >= acknowledged, 'the counter went back');
        for (; ; await sleep(1000)) {
          await using file = await open(`${directory}/new`, 'w');
          await file.writeFile(String(++count));
          if (syncs.includes('file')) await file.sync();
          await rename(`${directory}/new`, `${directory}/count`);
          await using folder = await open(directory);
          if (syncs.includes('folder')) await folder.sync();
          acknowledged = count;
        }
      });
      await lab.sleep(5000);
    });

  it('survives crashes without a sync', () => run([], ['crash']));
  it('survives power cuts if the file and the folder are synced', () =>
    run(['file', 'folder'], ['power-cut']));
  it.each(['file', 'folder'])('goes back in a power cut if only the %s is synced', (synced) =>
    expect(run([synced], ['power-cut'])).rejects.toThrow('the counter went back'),
  );
});

it('a history that faults have left without an answer is a warning, and no failure', async () => {
  const { warnings } = await simulate({ seed: 1, faults: ['crash'], runs: 8 }, async (lab) => {
    const history = new History<{ op: 'read'; key: string }>();
    lab.worker(() => history.record({ op: 'read', key: 'x' }, () => sleep(900, null)));
    await lab.sleep(1000);
    checkHistory(history, registers);
  });
  expect(warnings).toContainEqual(expect.stringContaining('a run with faults was undecided'));
});

it('a history that faults have made too hard to check leaves the test undecided, also in its replay', async () => {
  const run = (options: object) =>
    simulate({ faults: ['crash'], ...options }, async (lab) => {
      const history = new History<{ op: 'read'; key: string }>();
      let starts = 0;
      lab.worker(async () => {
        starts += 1;
        for (;;) await history.record({ op: 'read', key: 'x' }, () => sleep(100, null));
      });
      await lab.sleep(1000);
      checkHistory(history, { ...registers }, { stepsMax: starts > 1 ? 1 : 1000 });
    });
  const { name, message } = await failureOf(run({ seed: 1, runs: 8 }));
  expect([name, message]).toEqual([
    'TestUndecided',
    expect.stringContaining('could not be decided within 1 step'),
  ]);
  expect((await failureOf(run({ replay: /replay: '(.+)'/.exec(message)?.[1] }))).message).toBe(message);
});

it('a pause makes an answer stale, and ends before the timeout of its request', async () => {
  const { message } = await failureOf(
    simulate({ seed: 1, faults: ['pause'] }, async (lab) => {
      lab.worker(() => createServer((_request, response) => response.end(String(Date.now()))).listen(80));
      lab.worker(async () => {
        for (;;) {
          await sleep(500);
          const answer = await fetch('http://w1.test', { signal: AbortSignal.timeout(1000) }).then(
            (one) => one.text(),
            () => null,
          );
          assert(answer === null || Date.now() - Number(answer) < 900, 'a stale answer');
        }
      });
      await lab.sleep(10_000);
    }),
  );
  expect(message).toMatch(/a stale answer.*w2 was paused for 9\d\d ms after it sent/s);
});
