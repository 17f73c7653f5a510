import { checkRule } from '../platform/conformance-rule.ts';
import { addressingCases } from './conformance/addressing-cases.ts';
import { deliveryCases } from './conformance/delivery-cases.ts';
import { lifecycleCases } from './conformance/lifecycle-cases.ts';
import { type ConformanceFixture, type TestCase, WAIT_MAX_MS, World } from './conformance/world.ts';

export type { ConformanceFixture } from './conformance/world.ts';

/**
 * The two test-runner functions, `describe` and `it`, that the transport conformance suite needs. Those of
 * vitest and node:test both fit.
 */
export interface ConformanceHooks {
  describe(name: string, body: () => void): void;
  /** The suite passes a timeout, because it waits for longer than some runners do by default. */
  it(name: string, body: () => Promise<void>, timeoutMs?: number): void;
}

/**
 * Registers the conformance tests that every transport must pass. Call it from the tests of a custom
 * transport: `transportConformance({ describe, it }, 'mine', () => ({ endpoint: (at) => ... }))`.
 */
export function transportConformance(
  hooks: ConformanceHooks,
  name: string,
  makeFixture: () => ConformanceFixture,
): void {
  const testCase = caseRunner(hooks, makeFixture);
  hooks.describe(`the ${name} transport`, () => {
    deliveryCases(testCase);
    addressingCases(testCase);
    lifecycleCases(testCase);
  });
}

/**
 * Registers only the addressing tests, which check which peer a message reaches. Use it for a simulated
 * network that deliberately loses messages or raises errors, and so cannot pass the full suite.
 */
export function addressingConformance(
  hooks: ConformanceHooks,
  name: string,
  makeFixture: () => ConformanceFixture,
): void {
  const testCase = caseRunner(hooks, makeFixture);
  hooks.describe(`the addressing of the ${name} transport`, () => addressingCases(testCase));
}

/** A case fails at its first wait that runs out, and its own message must come before the runner's. */
const CASE_TIMEOUT_MS = 6 * WAIT_MAX_MS;

function caseRunner(hooks: ConformanceHooks, makeFixture: () => ConformanceFixture): TestCase {
  return (title, body) =>
    hooks.it(
      title,
      async () => {
        const world = new World(makeFixture());
        try {
          await checkRule(`a transport ${title}`, () => body(world));
        } finally {
          await world.close();
        }
      },
      CASE_TIMEOUT_MS,
    );
}
