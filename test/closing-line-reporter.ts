import type { Reporter, TestModule } from 'vitest/node';

/**
 * A reporter that prints the reason for each skipped test that has one, then a plain one-line summary that is
 * easy to parse.
 */
export class ClosingLineReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    let passed = 0;
    let failed = 0;
    let skipped = 0;
    for (const module of modules) {
      for (const test of module.children.allTests()) {
        const result = test.result();
        if (result.state === 'passed') passed += 1;
        else if (result.state === 'skipped') {
          skipped += 1;
          if (result.note !== undefined) console.log(`${test.fullName}: ${result.note}`);
        } else failed += 1;
      }
      failed += module.errors().length;
    }
    console.log(`${passed} passed, ${failed} failed${skipped === 0 ? '' : `, ${skipped} skipped`}`);
  }
}
