import { describe, expect, it } from 'vitest';
import { Output } from '../../../../cli/operate/cluster/output.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';

const HOSTILE = 'a\x1b[2J\x9b\x7f\r\n\u202e\u2028é';
const ESCAPED = 'a\\u001b[2J\\u009b\\u007f\\u000d\\u000a\\u202e\\u2028é';

describe('the output of the commands for a running cluster', () => {
  it('escapes control characters in results, notes and progress', () => {
    const env = testMachine();
    const output = new Output(env, false);
    output.result(null, [HOSTILE]);
    output.record(null, [HOSTILE]);
    output.note(HOSTILE);
    output.step(HOSTILE);
    env.nowMs += 60_000;
    output.progress(() => HOSTILE);
    expect([...env.printed, ...env.errors]).toEqual(Array(5).fill(`${ESCAPED}\n`));
  });

  it('prints JSON that has no control characters and parses to the original text', () => {
    const env = testMachine();
    new Output(env, true).record({ [HOSTILE]: HOSTILE }, []);
    expect(env.printed[0]).toMatch(/^[ -~é]*\n$/);
    expect(JSON.parse(env.printed.join(''))).toEqual({ [HOSTILE]: HOSTILE });
  });
});
