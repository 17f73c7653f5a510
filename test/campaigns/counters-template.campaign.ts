// The default template, which opens a `RaftNode` of its own, on real processes under the built-in scenarios.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { itInBrowser } from '../browser/browser.ts';
import { packedTemplate } from './packed-template.ts';

describe('the counters template, from the packed package', { timeout: 900_000 }, () => {
  const { cwd, npm, kontiki, plantBug } = packedTemplate('counters');

  it.each(['persist-failure', 'clock-skew'])('passes %s', async (scenario) => {
    const { code, output } = await kontiki(
      'run',
      scenario,
      '--command',
      'node server.mjs',
      '--test',
      'node load.mjs',
    );
    expect(code, output).toBe(0);
  });

  it('fails partition-leader if it acknowledges a command before it is written', async () => {
    plantBug('server.mjs', 'await node.propose(command)', '(node.propose(command).catch(() => {}), 1)');
    const { code, output } = await npm('run', 'chaos');
    expect(output).toMatch(/[1-9]\d* of \d+ acknowledged writes were lost/);
    expect(code).toBe(1);
  });

  it('passes partition-leader', async () => {
    const { code, output } = await npm('run', 'chaos', '--', '--report', 'run.html', '--json', 'run.json');
    expect(code, output).toBe(0);
  });

  itInBrowser('the report of that run shows the figures of its JSON', async (open) => {
    const [{ operations, testOutput }] = JSON.parse(readFileSync(join(cwd, 'run.json'), 'utf8')).results;
    const page = await open(join(cwd, 'run.html'));
    await expect
      .poll(() => page.locator('#seen').textContent())
      .toContain(`Probes: ${operations.acknowledged} acknowledged, ${operations.failed} failed`);
    expect(testOutput).toEqual([expect.stringMatching(/^0 of \d+ acknowledged writes were lost/)]);
    expect(await page.locator('pre').textContent()).toBe(testOutput[0]);
  });
});
