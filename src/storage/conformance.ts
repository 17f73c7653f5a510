/**
 * A conformance suite that checks a `Storage` implementation against the contract. Works with any test
 * runner.
 *
 * @module kontiki/storage/conformance
 */

import { compactionFacts } from './conformance/compaction-facts.ts';
import { forgettingFacts } from './conformance/forgetting-facts.ts';
import { logFacts } from './conformance/log-facts.ts';
import { modelFacts } from './conformance/model-facts.ts';
import { openingFacts } from './conformance/opening-facts.ts';
import { type InPlace, Place, type StorageFixture } from './conformance/place.ts';
import { snapshotFacts } from './conformance/snapshot-facts.ts';
import { transferFacts } from './conformance/transfer-facts.ts';

export { type InPlace, Place, type StorageFixture } from './conformance/place.ts';

/** The two test runner functions that the suite needs. Those of vitest and `node:test` both fit. */
export interface StorageConformanceHooks {
  describe(name: string, body: () => void): void;
  it(name: string, body: () => Promise<void>): void;
}

/**
 * Registers the test cases that every storage must pass. Call it from the tests of a custom storage:
 * `storageConformance({ describe, it }, 'mine', async () => ({ storage: () => ..., dispose: ... }))`.
 *
 * The cases write, close and reopen the storage, then check its contents. They do not simulate crashes.
 */
export function storageConformance(
  hooks: StorageConformanceHooks,
  name: string,
  makeFixture: () => Promise<StorageFixture>,
): void {
  const { describe, it } = hooks;
  const inPlace: InPlace = (fact, body) =>
    it(fact, async () => {
      const place = new Place(await makeFixture());
      try {
        await body(place);
      } finally {
        await place.dispose();
      }
    });
  describe(`the ${name} storage`, () => {
    openingFacts(inPlace);
    forgettingFacts(inPlace);
    logFacts(inPlace);
    compactionFacts(inPlace);
    modelFacts(inPlace);
    snapshotFacts(inPlace);
    transferFacts(inPlace);
  });
}
