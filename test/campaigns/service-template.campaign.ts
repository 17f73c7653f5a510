import { expect, it } from 'vitest';
import { serviceProject } from '../examples/service-project.ts';

it("the service template's test under faults passes only with its fence", async () => {
  const project = serviceProject();
  expect(await project.test()).toContain('# pass 2');
  project.replace('app.mjs', 'visits, { ifLock: lock }', 'visits');
  expect(await project.test()).toMatch(/for \d+ s \w+ kv\.\w+\('visits\/ada'.* at app\.mjs:\d+/);
}, 900_000);
