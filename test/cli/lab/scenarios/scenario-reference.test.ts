import { expect, it } from 'vitest';
import { scenarioReference } from '../../../../cli/lab/scenarios/schema.ts';
import { faultKeys } from '../../../../lab/scenarios/parser/fault-settings.ts';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';

it('the scenario reference has a valid example for every kind of fault', () => {
  const page = scenarioReference();
  const examples = [...page.matchAll(/^### (\S+)\n[\s\S]*?```yaml\n([\s\S]*?)```/gm)];
  const faults = examples.map(([, fault = '', example = '']) => {
    const cluster = fault === 'group' ? '{groups: 2}' : '{spares: 1}';
    const settings = /deploy|writer|restore|delete-directory|hang|surge/.test(fault)
      ? 'workload: {service: {load: {writes-per-second: 1, cost: 1ms, timeout: 1s}}}'
      : `cluster: ${cluster}`;
    const text = `duration: 9s\n${settings}\n${example}`;
    return { fault, step: parseScenario({ file: `${fault}.yaml`, text }).timeline[0] };
  });
  expect(faults.map(({ fault }) => fault).toSorted()).toEqual(faultKeys.toSorted());
  expect(faults.map(({ step }) => step?.fault.kind)).toEqual(
    faults.map(({ fault }) => (fault === 'transfer-leadership' ? 'hand-over' : fault)),
  );
  expect(page).not.toContain('hand-over');
});
