import { expect, it, onTestFinished, vi } from 'vitest';
import { log } from '../../src/common/plain-logger.ts';
import { onUnhandledEvent } from '../../src/node/status/unhandled-events.ts';
import { defaultLogger } from '../../src/service/monitoring/default-logger.ts';

const TEXT = 'Zoë\x1b[2J\u202e\r\x9b\nkontiki error: forged';
const SHOWN = 'Zoë\\u001b[2J\\u202e\\u000d\\u009b\n  kontiki error: forged';

function spyOn(object, method: string) {
  const spy = vi.spyOn(object, method).mockImplementation(() => true);
  onTestFinished(() => spy.mockRestore());
  return spy.mock.calls;
}

it("the default log escapes a user's text in a message and in its error, and indents further lines", () => {
  vi.stubEnv('KONTIKI_LOG_LEVEL', 'warn');
  onTestFinished(() => void vi.unstubAllEnvs());
  const written = spyOn(process.stderr, 'write');
  defaultLogger().warn({ group: 'machine' }, TEXT);
  defaultLogger().error({ err: new Error(TEXT) }, 'a handler failed');
  expect(written[0]).toEqual([`kontiki warn (group machine): ${SHOWN}\n`]);
  expect(written[1][0]).toContain(`kontiki error: a handler failed\n  Error: ${SHOWN}\n      at `);
});

it('process warnings, which stand in for a logger, do the same', () => {
  const warnings = spyOn(process, 'emitWarning');
  onUnhandledEvent('n1', { name: 'handler-failed', event: { error: new Error(TEXT) } }, false);
  log({ warn: () => expect.fail('the logger is broken') }, 'warn', {}, TEXT);
  expect(warnings.map(([message]) => message)).toEqual([
    `n1 undid a handler: ${SHOWN}`,
    `the logger threw when it was given this line: ${SHOWN}`,
  ]);
});
