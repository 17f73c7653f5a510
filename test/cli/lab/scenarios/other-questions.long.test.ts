// Each command of "Ask other questions" in the guide runs here with fewer seeds, on a case whose right answer is known.
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { textOfValue } from '../../../../lab/worlds/workload/value-text.ts';
import { temporaryFolder } from '../../../support/folders.ts';

const built = fileURLToPath(new URL('../../../../dist/cli/main.js', import.meta.url));
const guide = readFileSync(new URL('../../../../docs/guide/choosing-settings.md', import.meta.url), 'utf8');
const regions = /```yaml\n(.*?)```/s.exec(guide)[1];
const TIMEOUT = { timeout: 300_000 };

function commandFor(question: string): string[] {
  const row = guide.split('\n').find((line) => line.startsWith(`| ${question}`));
  return /`npx kontiki ([^`]*)`/
    .exec(row)[1]
    .replace(/--runs \d+/, '--runs 3')
    .split(' ');
}

async function run(words: readonly string[], files: Record<string, string> = { 'regions.yaml': regions }) {
  const cwd = temporaryFolder();
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const all = [built, ...words, '--json', 'out.json', '--report', 'out.html'];
  const {
    code = 0,
    stdout,
    stderr,
  } = await promisify(execFile)(process.execPath, all, { cwd }).catch((error) => error);
  if (code === 2) return { code, err: stderr };
  const { results } = JSON.parse(readFileSync(join(cwd, 'out.json'), 'utf8'));
  const keyOf = ({ file, variant }) => JSON.stringify([file, variant]);
  /** Returns the mean of a figure for each row. */
  const meansOf = (figureOf): number[] =>
    [...new Set(results.map(keyOf))].map((key) => {
      const figures = results.filter((one) => keyOf(one) === key).map(figureOf);
      return figures.reduce((a, b) => a + b) / figures.length;
    });
  return { code, out: stdout, results, meansOf, page: readFileSync(join(cwd, 'out.html'), 'utf8') };
}

const failedCalls = ({ operations }) => operations.failed + operations.unknown;

describe('three replicas or five', TIMEOUT, () => {
  it('fail the same calls, because both lose the same region', async () => {
    const { out, meansOf } = await run(commandFor('Three replicas or five?'));
    const [three, five] = meansOf(failedCalls);
    expect(Math.abs(three - five)).toBeLessThanOrEqual(0.3 * five);
    expect(out).not.toContain("clients' places");
  });

  it('get a remark, also in the report, if the clients move', async () => {
    const { out, page } = await run(['run', 'regions.yaml', '--set', 'cluster.replicas=3,5']);
    for (const text of [out, page])
      expect(text).toContain(
        'They sit next to n1 (2 clients), n2 (2 clients), n3; or next to n1, n2, n3, n4, n5.',
      );
    expect(page).toContain('<title>regions: a comparison of cluster.replicas, with 1 seed</title>');
    expect(page).toContain('<dd>n1 and n2, n4: latency 33..37 ms</dd>');
    expect(page).toContain('<dd>at 2s for 11s, partition: n1</dd>');
    expect(page).toMatch(/<details><summary>All 2 runs/);
  });

  const withStep = (step: string) => ({
    'step.yaml': `duration: 2s\nworkload: {operations-per-second: 5}\ntimeline: [{at: 500ms, for: 1s, ${step}}]`,
  });
  const sizes = ['run', 'step.yaml', '--set', 'cluster.replicas=3,5'];

  it('can share a step that names a machine of the larger cluster, and each variant can be repeated', async () => {
    const files = withStep('partition: [n2, n4]');
    const { results } = await run(sizes, files);
    expect(results.map(({ injections }) => injections[0].on)).toEqual([['n2'], ['n2', 'n4']]);
    const settings = Object.entries(results[0].variant).flatMap((setting) => ['--set', setting.join('=')]);
    expect((await run(['run', 'step.yaml', ...settings], files)).results[0].digest).toBe(results[0].digest);
  });

  it("blame the variant, and the file's line, for a partition that has lost a side", async () => {
    const { err } = await run(sizes, withStep('partition: [[n1, n2, n3], [n4, n5]]'));
    expect(err).toMatch(/^step\.yaml:3:.*, with --set cluster\.replicas=3$/m);
  });

  it.each(['partition: [n2, n6]', 'crash: n4', 'pause: [n4, n5]'])('refuse the step %s', async (step) => {
    expect(await run(sizes, withStep(step))).toMatchObject({
      code: 2,
      err: expect.stringContaining('expected ids from n1 to n3'),
    });
  });
});

it('a change that triples the election timeout makes failover worse', TIMEOUT, async () => {
  const withTimeout = (range: string) =>
    regions.replace('{replicas: 5}', `{replicas: 5, election-timeout: ${range}}`);
  const files = { 'before.yaml': withTimeout('500ms..1s'), 'after.yaml': withTimeout('1500ms..3s') };
  const { meansOf } = await run(commandFor('Has a change made failover worse?'), files);
  const [before, after] = meansOf(({ longestCommitStallMs }) => longestCommitStallMs);
  expect(after).toBeGreaterThan(1.5 * before);
});

it('a longer outage of one region fails more of its calls', TIMEOUT, async () => {
  const [short, long] = (await run(commandFor('Does a longer outage matter?'))).meansOf(failedCalls);
  expect(long).toBeGreaterThan(short + 2);
});

describe('compression', TIMEOUT, () => {
  it('pays for values of 2 KiB, and a remark names their size', async () => {
    const files = {
      'regions.yaml': regions.replace('duration: 15s', 'duration: 6s').replace(/^timeline:.*/ms, ''),
    };
    const { out, meansOf } = await run(commandFor('Does compression pay?'), files);
    const [none, gzip] = meansOf(({ resources }) => Math.max(...resources.map(({ diskBytes }) => diskBytes)));
    expect(gzip).toBeLessThan(0.8 * none);
    expect(out).toContain('Each value has 2048 bytes of text');
  });

  it('is not judged in silence on values of a few bytes', async () => {
    const { out } = await run(['run', 'regions.yaml', '--set', 'cluster.codec=none,gzip']);
    expect(out).toContain("The lab's values have a few bytes, which do not compress.");
  });

  it('gains as much on many values as on JSON, and not more', () => {
    const text = Array.from({ length: 100 }, (_, value) => textOfValue(value, 2048)).join('');
    expect(text).toHaveLength(204_800);
    expect(text.length / gzipSync(text).length).toBeGreaterThan(3);
    expect(text.length / gzipSync(text).length).toBeLessThan(5);
  });
});
