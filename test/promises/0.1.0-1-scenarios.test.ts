import { readFile } from 'node:fs/promises';
import { parseScenario } from 'kontiki/lab';
import { expect, it } from 'vitest';

it('scenario files that 0.1.0-1 accepts are accepted (docs/promises.md)', async () => {
  const recorded = await readFile(new URL('../fixtures/0.1.0-1/scenarios.jsonl', import.meta.url), 'utf8');
  const refused: string[] = [];
  for (const text of recorded.trimEnd().split('\n')) {
    try {
      parseScenario({ file: 'recorded.yaml', text });
    } catch (error) {
      refused.push(`${text}\n${error}`);
    }
  }
  expect(refused, 'files like these cannot be run any more').toEqual([]);
});
