import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { toYaml } from '../../lab/kontiki-tests/fuzz/candidate.ts';
import { soakDocument } from '../../lab/kontiki-tests/soak/soak-document.ts';
import { parseScenario } from '../../lab/scenarios/parser/parse.ts';
import { SimulatedRandom } from '../../lab/worlds/world/simulated/engine/random.ts';
import { onPlatform } from '../windows.ts';

it('every soak scenario loses one server at a time, and ends with a power loss on all servers and then on one', async () => {
  let mostLosses = 0;
  await fc.assert(
    fc.property(fc.nat(), fc.integer({ min: 20, max: 300 }), (seed, seconds) => {
      const text = toYaml(soakDocument(SimulatedRandom.fromSeed(seed), seconds));
      const { timeline, durationMs } = parseScenario({ text, file: 'soak.yaml' });
      const losses = timeline.filter(
        ({ fault }) =>
          fault.kind === 'wipe' ||
          (fault.kind === 'disk' && fault.how === 'rots') ||
          (fault.kind === 'crash' && fault.moves === true),
      );
      mostLosses = Math.max(mostLosses, losses.length);
      for (const [at, { atMs }] of losses.entries()) {
        expect(atMs - (losses[at - 1]?.atMs ?? 0)).toBeGreaterThanOrEqual(40_000);
      }
      expect(timeline.slice(-2)).toMatchObject([
        { atMs: durationMs - 6_000, fault: { kind: 'crash', on: { kind: 'all' }, power: true } },
        { atMs: durationMs - 1_500, fault: { kind: 'crash', power: true } },
      ]);
    }),
    { numRuns: 50, examples: [[1, 300]] },
  );
  // The interval between losses is checked only in a scenario that has at least two.
  expect(mostLosses).toBeGreaterThanOrEqual(2);
});

it.each([
  ['linux', true],
  ['win32', false],
] as const)('on %s, whether a soak scenario pauses or suspends processes is %s', async (platform, does) => {
  const { timeline } = await onPlatform(platform, () => soakDocument(SimulatedRandom.fromSeed(1), 1_000));
  const kinds = timeline.flatMap(({ fault }) => Object.keys(fault));
  expect([kinds.includes('pause'), kinds.includes('suspend')]).toEqual([does, does]);
});

it('a six-hour soak scenario lowers the operation rate to stay within the operation limit', () => {
  const text = toYaml(soakDocument(SimulatedRandom.fromSeed(1), 6 * 3600));
  const { durationMs, workload } = parseScenario({ text, file: 'soak.yaml', charactersMax: text.length });
  expect([durationMs, workload.operationsPerSecond]).toEqual([6 * 3_600_000, 23]);
});
