import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { escapingEnvironment } from '../../../cli/lab/escaping-environment.ts';
import { runProgram } from '../../../cli/program.ts';
import { quote } from '../../../lab/reports/report/replay.ts';
import { style } from '../../../lab/reports/report/style.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { outcomeOf } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';

const NAME = "it's\x1b[2J\u202e\nFORGED";

describe.skipIf(process.platform === 'win32')('a name with control characters', () => {
  it.each([
    ['a run', 'duration: 2s', ['run']],
    ['several seeds', 'duration: 2s', ['run', '--runs', '2']],
    ['variants', 'duration: 2s', ['run', '--set', `description=a,${JSON.stringify(NAME)},"\\u009b"`]],
    ['a misplaced variant', 'duration: 2s', ['run', '--set', 'timeline.3.for=1s']],
    ['an invalid scenario', 'duration: soon', ['run']],
    ['a file that is no result', '{}', ['merge']],
  ])('is escaped in the output for %s', async (_, text, args) => {
    const file = join(temporaryFolder(), `${NAME}.yaml`);
    writeFileSync(file, text);
    const env = testMachine();
    const code = await runProgram([args[0], file, ...args.slice(1)], env, async () => runScenario);
    const { out, err } = outcomeOf(code, env);
    expect(out + err).toContain("it's\\u001b[2J\\u202e");
    expect(out + err).not.toMatch(/^FORGED|(?!\n)[\p{Cc}\p{Bidi_Control}]/mu);
  });

  it('is quoted so that a shell reads it back', () => {
    expect(quote(`${NAME}\\ë`)).toMatch(/^[ -~]+$/);
    expect(execFileSync('bash', ['-c', `printf %s ${quote(`${NAME}\\ë`)}`]).toString()).toBe(`${NAME}\\ë`);
  });
});

it("the lab's own colours and progress line are not escaped", () => {
  const env = Object.assign(testMachine(), { colour: true });
  const own = `\r\x1b[K${Object.values(style(true)).map((paint) => paint('text'))}\n`;
  escapingEnvironment(env).print(`${own}\x1b[8m\r\x1b[K`);
  expect(env.printed).toEqual([`${own}\\u001b[8m\\u000d\\u001b[K`]);
});
