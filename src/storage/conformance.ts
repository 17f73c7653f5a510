/**
 * A conformance suite that checks a `Storage` implementation against the contract. Works with any test
 * runner.
 *
 * @module kontiki/storage/conformance
 */

import { checkRule } from '../platform/conformance-rule.ts';
import { type InPlace, Place, type StorageFixture } from './conformance/case-context.ts';
import { committedCases } from './conformance/committed-cases.ts';
import { compactionCases } from './conformance/compaction-cases.ts';
import { logCases } from './conformance/log-cases.ts';
import { modelCases } from './conformance/model-cases.ts';
import { openingCases } from './conformance/opening-cases.ts';
import { snapshotCases } from './conformance/snapshot-cases.ts';
import { transferCases } from './conformance/transfer-cases.ts';
import { wipeCases } from './conformance/wipe-cases.ts';

export { type InPlace, Place, type StorageFixture } from './conformance/case-context.ts';

/** The two test runner functions that the suite needs. Those of vitest and `node:test` both fit. */
export interface StorageConformanceHooks {
  describe(name: string, body: () => void): void;
  /** The suite passes a timeout, because some cases sync hundreds of writes. */
  it(name: string, body: () => Promise<void>, timeoutMs?: number): void;
}

const CASE_TIMEOUT_MS = 180_000;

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
  const defineCase: InPlace = (caseName, body) =>
    it(
      caseName,
      async () => {
        const context = new Place(await makeFixture());
        try {
          await checkRule(`a storage ${caseName}`, () => body(context));
        } finally {
          await context.dispose();
        }
      },
      CASE_TIMEOUT_MS,
    );
  describe(`the ${name} storage`, () => {
    openingCases(defineCase);
    wipeCases(defineCase);
    logCases(defineCase);
    compactionCases(defineCase);
    committedCases(defineCase);
    modelCases(defineCase);
    snapshotCases(defineCase);
    transferCases(defineCase);
  });
}
