import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parseScenario } from '../../lab/scenarios/parser/parse.ts';
import type * as built from '../../lab/scenarios/runner/run-on-processes.ts';
import { builtRelease, noHistory, previousRelease } from '../../tools/releases.ts';

const root = join(import.meta.dirname, '../..');

it('a rolling upgrade from the previous release and back violates no invariant and fails no operation', async () => {
  const release = await builtRelease(previousRelease);
  if (release === null) throw new Error(noHistory);
  // Import from the build, because the replica processes run compiled code.
  const { runOnProcesses } = (await import(
    join(root, 'dist/lab/scenarios/runner/run-on-processes.js')
  )) as typeof built;
  const file = join(root, 'scenarios/rolling-upgrade.yaml');
  const released = join(release, 'dist');
  const builds = new Map(['n1', 'n2', 'n3'].map((id) => [id, [released, join(root, 'dist'), released]]));
  const result = await runOnProcesses(parseScenario({ text: readFileSync(file, 'utf8'), file }), {
    seed: 1,
    builds,
  });
  expect(result.violation).toBeNull();
  expect(result.operations).toMatchObject({ failed: 0, unknown: 0 });
  expect(result.operations.acknowledged).toBeGreaterThan(0);
  console.log(
    `${result.operations.acknowledged} operations acknowledged, longest unavailability ${result.longestUnavailableMs} ms`,
  );
});
