import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { fc, serviceUnderFaults, underFaults } from 'kontiki/lab';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { RELEASE } from '../../src/platform/release.ts';
import { packageFolder } from '../../src/tooling/package.ts';
import { temporaryFolder } from '../support/folders.ts';
import { SHORT_LEASES } from './service-under-faults/small-runs.ts';

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

function watchStderr(): () => string {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  return () => write.mock.calls.map(([text]) => text).join('');
}

const machineTest = (isFixed: boolean, replay?: string) =>
  underFaults({
    stateMachine: () => ({
      apply(amount: number) {
        if (amount > 50 && !isFixed) throw new Error('too much');
      },
      query() {},
    }),
    commands: fc.nat(99),
    seed: 1,
    replay,
  });

const applicationTest = (isFixed: boolean, replay?: string) =>
  serviceUnderFaults({
    ...SHORT_LEASES,
    instances: 1,
    durationMs: 4000,
    html: false,
    world: () => ({ payments: 0 }),
    async app({ kv }, { outside, world }) {
      if (await kv.get('done')) return;
      await outside('pay', () => world.payments++);
      await kv.put('done', 1);
    },
    check: (_cluster, { payments }) => isFixed || payments === 1,
    ...(replay === undefined ? { seed: 1, rounds: 1 } : { replay }),
  });

const replayOf = (failing: Promise<unknown>) =>
  failing.then(
    () => 'passed',
    ({ message }) => /replay: '(.*)'/.exec(message)?.[1] ?? message,
  );

describe.each([
  ['underFaults', machineTest],
  ['serviceUnderFaults', applicationTest],
])('a replay string of %s', (name, test) => {
  it('ends with this release, and then passes without a word about releases', async () => {
    const stderr = watchStderr();
    const replay = await replayOf(test(false));
    expect(replay.split('@')[1]).toBe(RELEASE);
    const { warnings = [] } = await test(true, replay);
    expect(stderr() + warnings.join()).not.toContain('is from');
  });

  describe.each([
    ['@99.0.0', 'Kontiki 99.0.0'],
    ['', 'an earlier release'],
  ])('that ends with %j instead', (end, origin) => {
    it('fails as before, and the failure has a string of this release', async () => {
      const replay = await replayOf(test(false));
      expect(await replayOf(test(false, replay.replace(/@.*/, end)))).toBe(replay);
    });

    it('passes after the fix, and says so on stderr and in the report', async () => {
      const replay = (await replayOf(test(false))).replace(/@.*/, end);
      vi.stubEnv('GITHUB_ACTIONS', undefined);
      const stderr = watchStderr();
      const { warnings: [warning] = [] } = await test(true, replay);
      expect(warning).toContain(`'${replay}' is from ${origin}, and Kontiki ${RELEASE} may draw`);
      expect(stderr()).toContain(`\nWarning: ${name} passed, but ${warning}.\n`);
    });
  });
});

it('`kontiki fuzz --machine` annotates a run of GitHub Actions, even with `--no-warnings`', () => {
  const file = join(temporaryFolder(), 'saved.mjs');
  writeFileSync(
    file,
    `import { fc } from '${pathToFileURL(join(packageFolder, 'dist/lab/index.js'))}';
    export default { stateMachine: () => ({ apply() {}, query() {} }), commands: fc.nat(), replay: 'long:1' };`,
  );
  const { status, stderr } = spawnSync(
    process.execPath,
    ['--no-warnings', join(packageFolder, 'dist/cli/main.js'), 'fuzz', '--machine', file],
    { encoding: 'utf8', env: { ...process.env, GITHUB_ACTIONS: 'true' } },
  );
  expect(stderr).toMatch(
    /^::warning::underFaults passed, but .*'long:1' is from an earlier release.*again\.$/m,
  );
  expect(status).toBe(0);
});
