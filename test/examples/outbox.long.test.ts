import { execFile } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { DIST } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

/** Runs the template's own test with a fixed seed, after an edit of its worker. */
async function testOutbox(edit = (code: string) => code): Promise<string> {
  const cwd = temporaryFolder(DIST);
  const rewrite = (file, change) =>
    writeFileSync(join(cwd, file), change(readFileSync(join(cwd, file), 'utf8')));
  cpSync(join(DIST, 'examples/typescript'), cwd, { recursive: true });
  rewrite('outbox.js', edit);
  rewrite('outbox.test.js', (code) => {
    expect(code).toContain('serviceUnderFaults({');
    return code.replace('serviceUnderFaults({', '$& seed: 1, html: false,');
  });
  const run = promisify(execFile)(process.execPath, ['--test', '--test-reporter=tap', 'outbox.test.js'], {
    cwd,
  });
  return (await run.catch((error) => error)).stdout;
}

it("the template's outbox passes a full round of faults, without a warning", async () => {
  const output = await testOutbox();
  expect(output).toContain('pass 1');
  expect(output).not.toContain('KontikiWarning');
}, 600_000);

it('that test fails for a worker that deletes an email before it sends it', async () => {
  const deleteFirst = (code) => code.replace('await mailer.send(', 'await desk.markSent(email.id); $&');
  expect(await testOutbox(deleteFirst)).toContain('The check failed');
}, 600_000);
