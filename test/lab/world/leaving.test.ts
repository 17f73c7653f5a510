import { expect, it } from 'vitest';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';

it('a replica that crashes while it is being removed is restarted, because committing its removal may need it', async () => {
  const text = `
cluster: {replicas: 1, spares: 1}
disk: {latency: 1ms..20ms}
duration: 4s
timeline:
  - {at: 1s, membership: {replace: {n1: n2}}}
  - {at: 1050ms, for: 300ms, crash: n1}
`;
  const { violation, injections } = await runScenario(parseScenario({ text, file: 'leaving.yaml' }), {
    seed: 1,
  });
  expect(violation).toBeNull();
  // The crash happened during the membership change.
  const [change, crash] = injections;
  expect(change?.what).toBe('membership: replace n1 by n2');
  expect(change?.healedAtMs).toBeGreaterThan(crash?.healedAtMs ?? Number.POSITIVE_INFINITY);
});
