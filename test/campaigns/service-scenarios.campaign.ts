// Scenario files against a user's own program: the service template, installed from the packed package, and the faults
// and findings that take too long for the other tests.

import { parseScenario, type ServiceUnderFaultsOptions, serviceUnderFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { withRelease } from '../../lab/user-tests/search/replay-release.ts';
import { projectWith, SERVER } from '../cli/lab/scenarios/subject-project.ts';
import { packedTemplate } from './packed-template.ts';

const timeout = 900_000;

describe('the service template, from the packed package', { timeout }, () => {
  const { npm, kontiki, plantBug } = packedTemplate('service');
  const simulate = (scenario: string) => kontiki('run', scenario, '--app', 'faults.mjs');

  it.each(['partition-leader', 'persist-failure', 'clock-skew'])('passes %s with --app', async (scenario) => {
    const { code, output } = await simulate(scenario);
    expect(code, output).toBe(0);
  });

  it('passes its own scenario with --command', async () => {
    const { code, output } = await npm('run', 'chaos');
    expect(code, output).toBe(0);
  });

  it('fails in the simulator without its fence', async () => {
    plantBug('app.mjs', 'visits, { ifLock: lock }', 'visits');
    const { code, output } = await simulate('chaos.yaml');
    expect(output).toContain('two visits got the same count');
    expect(code).toBe(1);
  });

  it('fails on real processes if it acknowledges an order before writing it', async () => {
    plantBug('app.mjs', /await (sql\.execute\(\s+'INSERT[^;]+);/, '$1.catch(() => {});');
    const { code, output } = await npm('run', 'chaos');
    expect(output).toMatch(/[1-9]\d* of \d+ confirmed orders were lost/);
    expect(code).toBe(1);
  });
});

describe('a small program on real processes', { timeout }, () => {
  it('sees its clock skewed, and recovers from its own exit and from the other kinds of step', async () => {
    const { kontiki } = projectWith({
      'server.mjs': SERVER,
      'faults.yaml': `duration: 22s
timeline:
  - {at: 0s, for: 4s, clock: {on: n1, offset: 1h}}
  - {at: 8s, for: 1s, network: {on: leader, latency: 100ms}}
  - {at: 10s, transfer-leadership: one follower}
  - {at: 11s, for: 1s, disk: {on: leader, hang: true}}
  - {at: 13s, for: 2s, disk: {on: one follower, full: true}}
  - {at: 20s, for: 1s, wipe: n3}
expect: {recovery-within: 60s}`,
      'load.mjs': `const urls = process.env.LAB_URLS.split(',');
        const skewOf = async (url) => Math.round(((await (await fetch(url)).json()).now - Date.now()) / 60_000);
        process.exitCode = (await Promise.all(urls.map(skewOf))).join() === '60,0,0' ? 0 : 1;
        await fetch(urls[1] + '/exit').catch(() => {});
        setTimeout(() => {}, process.env.LAB_DURATION_MS);`,
    });
    const { code, output } = await kontiki(
      'run',
      'faults.yaml',
      '--command',
      'node server.mjs',
      '--test',
      'node load.mjs',
    );
    expect(code, output).toBe(0);
    expect(output).toContain('n2 exited with code 9, and was restarted');
    expect(output).not.toContain('had no effect');
  });

  it('fails if its digests differ', async () => {
    const { code, output } = await projectWith({
      'faults.yaml': 'duration: 1s',
      'server.mjs': SERVER.replace('handleSignals: true', "module: 'module.mjs', thread: 'main'"),
      'module.mjs': `import { hooks } from 'kontiki';
        export const machine = () => ({ stateMachine: { apply() {}, query() {}, [hooks]: { digest: () => process.env.PORT } } });`,
    }).kontiki('run', 'faults.yaml', '--command', 'node server.mjs');
    expect(output).toContain('group machine has diverged');
    expect(code).toBe(1);
  });

  it('fails if an instance does not come back', async () => {
    const { code, output } = await projectWith({
      'faults.yaml': 'duration: 1s\ntimeline: [{at: 0s, for: 100ms, crash: n2}]',
      'server.mjs': SERVER,
    }).kontiki('run', 'faults.yaml', '--command', 'mkdir lock-$PORT && node server.mjs');
    expect(output).toMatch(/not all instances were ready .*\(n2/);
    expect(code).toBe(1);
  });
});

const options: ServiceUnderFaultsOptions<undefined> = {
  app: ({ kv }) => kv.put('only', 1),
  seed: 3,
  durationMs: 4000,
  html: false,
};

it('serviceUnderFaults takes each kind of step, and every instance recovers', async () => {
  const scenario = parseScenario(`duration: 24s
timeline:
  - {at: 0s, transfer-leadership: one follower}
  - {at: 1s, disk: {on: n1, fail: write}}
  - {at: 3s, for: 1s, crash: {on: leader, power: true}}
  - {at: 6s, for: 10ms, close: n2}
  - {at: 8s, for: 1s, suspend: n3}
  - {at: 10s, for: 1s, clock: {on: n1, offset: 1s, rate: 1.1}}
  - {at: 12s, for: 1s, network: {on: n2, loss: 20%}}
  - {at: 14s, for: 1s, disk: {on: n3, hang: true}}
  - {at: 17s, for: 1s, wipe: n2}
expect: {storage-reopened: true}`);
  const report = await serviceUnderFaults({ ...options, scenario });
  // The application runs at the three first starts, and again after the crash, the close and the wipe.
  expect(report).toMatchObject({ runs: 1, faults: 9, calls: 6 });
  expect(report.warnings).toBeUndefined();
});

it.each(['new-leader-within', 'step-down-within', 'recovery-within', 'settles-within'])(
  'serviceUnderFaults fails if %s is missed',
  async (name) => {
    const scenario = parseScenario(
      `duration: 5s\ntimeline: [{at: 1s, for: 3s, partition: leader}]\nexpect: {${name}: 2ms}`,
    );
    const { message, replay } = await serviceUnderFaults({ ...options, scenario, replay: '7:0' }).catch(
      (error) => error,
    );
    expect(message).toContain(`\`${name}\` was violated`);
    expect(replay).toBe(withRelease('7:0'));
  },
);
