import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { commands } from './trace-driver/commands.ts';
import { TraceDriver } from './trace-driver/driver.ts';
import { parseTrace, printTrace, replay } from './trace-driver/trace-file.ts';

const folder = fileURLToPath(new URL('./traces/', import.meta.url));
const shouldUpdate = process.env.UPDATE_TRACES === '1';

function play(file: string, text: string): string {
  const driver = new TraceDriver();
  return printTrace(replay(file, parseTrace(file, text), (command) => driver.execute(command)));
}

describe('the scripted Raft scenarios (traces)', () => {
  const files = readdirSync(folder).filter((name) => name.endsWith('.txt'));

  test('the traces folder contains at least 25 scenarios', () => {
    expect(files.length).toBeGreaterThanOrEqual(25);
  });

  test.each(files)('%s', (name) => {
    const text = readFileSync(folder + name, 'utf8');
    const output = play(name, text);
    if (shouldUpdate) writeFileSync(folder + name, output);
    else expect(output).toBe(text);
  });
});

describe('the runner of scripted Raft scenario files (traces)', () => {
  const playLines = (...lines: string[]): string => play('example.txt', lines.join('\n'));

  test('replaces the old output below each `----` divider with the state changes and messages that the command caused', () => {
    const output = playLines(
      '# No votes are cast.',
      'cluster S1 S2 S3',
      '----',
      'outdated output',
      '',
      'tick S1',
      '----',
    );
    expect(output).toBe(
      [
        '# No votes are cast.',
        'cluster S1 S2 S3',
        '----',
        'ok',
        '',
        'tick S1',
        '----',
        'S1 follower -> pre-candidate',
        'S1->S2 RequestPreVote term=2 last=1/1',
        'S1->S3 RequestPreVote term=2 last=1/1',
        '',
      ].join('\n'),
    );
  });

  test('produces the same output on a second run', () => {
    const output = playLines('cluster S1 S2 S3', 'run 3000', 'propose S1 x', 'settle', 'show logs');
    expect(play('example.txt', output)).toBe(output);
  });

  test('has every command documented in traces/README.md', () => {
    const readme = readFileSync(`${folder}README.md`, 'utf8');
    const missing = Object.keys(commands).filter((verb) => !new RegExp(`\`${verb}[ \`]`).test(readme));
    expect(missing).toEqual([]);
  });

  test.each([
    [
      'too many arguments',
      ['cluster S1', 'crash S1 S2'],
      'example.txt:2: crash S1 S2: wrong number of arguments for crash: 2',
    ],
    ['an unknown named argument', ['cluster S1', 'wipe S1 keep=2'], 'wipe has no argument keep'],
    ['an unknown command', ['cluster S1', 'dance S1'], 'example.txt:2: dance S1: unknown command'],
    ['a command before the cluster', ['settle'], 'example.txt:1: settle: no cluster has been defined yet'],
    ['an unknown replica', ['cluster S1', 'crash S9'], 'example.txt:2: crash S9: no replica S9'],
    ['a replica that is down', ['cluster S1', 'crash S1', 'tick S1'], 'example.txt:3: tick S1: S1 is down'],
    [
      'a link without messages',
      ['cluster S1 S2', '', 'deliver S1->S2'],
      'example.txt:3: deliver S1->S2: no message from S1 to S2',
    ],
    [
      'an invalid link',
      ['cluster S1 S2', 'drop S1'],
      'S1 is not a link; write S1->S2 or S1->S2:AppendEntries',
    ],
    ['an unknown option', ['cluster S1 luck=on', 'settle'], 'example.txt:2: settle: unknown option luck'],
    [
      'a log command after other commands',
      ['cluster S1', 'settle', 'log S1 1 1'],
      'log must come directly after cluster',
    ],
    ['narration after a command', ['cluster S1', '# so it is'], 'example.txt:2: narration after a command'],
    ['a divider without a command', ['----', 'ok'], 'example.txt:2: no command above this ----'],
  ])('reports the error for %s', (_case, lines, message) => {
    expect(() => playLines(...lines)).toThrow(message);
  });
});
