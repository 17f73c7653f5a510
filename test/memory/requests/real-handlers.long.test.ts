import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';

const PROGRAM = fileURLToPath(new URL('real-handlers.mjs', import.meta.url));
/** These take nine tenths of the capacity. */
const TRACKS = 54_000;

async function outcomesOf(name: string) {
  const argv = ['--max-old-space-size=128', PROGRAM, name, String(TRACKS)];
  const { stdout } = await promisify(execFile)(process.execPath, argv);
  return JSON.parse(stdout.trim().split('\n').at(-1));
}

describe('a member with a heap of 128 MiB and a nearly full state', { timeout: 300_000 }, () => {
  it('fails the handlers that keep what they read, and answers those that do not, also in a watch', async () =>
    expect(await outcomesOf('handlers')).toEqual({
      sum: 100 * TRACKS,
      sumPages: TRACKS,
      collect: 'ReadFailed too-large',
      lookUp: 'ReadFailed too-large',
      collectInCommand: 'CommandFailed too-large',
      price: 2_000_000,
    }));

  it('fails a command that returns, emits or refuses with what it has kept, before it copies that', async () =>
    expect(await outcomesOf('outputs')).toEqual(Array(3).fill('CommandFailed too-large')));

  it("refuses those of the application's watches whose values would fill the heap", async () => {
    const outcomes = await outcomesOf('watches');
    expect(outcomes.slice(0, 12)).toEqual(Array(12).fill(300));
    expect(outcomes.at(-1)).toBe('Overloaded subscriptions');
  });
});
