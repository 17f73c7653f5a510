import { writeFileSync } from 'node:fs';
import type { Reporter, TestModule } from 'vitest/node';

const ERROR_LINES = 4;

/**
 * A reporter that prints the reason for each skipped test that has one, then a plain one-line summary that is
 * easy to parse. It also gives the gate the files that failed, with their first errors (.ci/steps.sh).
 */
export class ClosingLineReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly unknown[]): void {
    recordFailedFiles(modules, unhandledErrors);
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

function recordFailedFiles(modules: readonly TestModule[], unhandledErrors: readonly unknown[]): void {
  const path = process.env.GATE_FAILED_FILES;
  // An unhandled error belongs to no file, so only the whole run repeats it.
  if (path === undefined || unhandledErrors.length > 0) return;
  const failed = modules.filter((module) => !module.ok());
  const records = failed.map((module) => `${asComment(firstErrorOf(module))}\n${module.relativeModuleId}\n`);
  writeFileSync(path, records.join(''));
}

/** Quotes the error for the gate's summary, because a CI server may keep only the end of a long log. */
function firstErrorOf(module: TestModule): string {
  const [test] = module.children.allTests('failed');
  const [error] = test?.result().errors ?? module.errors();
  const message = (error?.message ?? '').split('\n').slice(0, ERROR_LINES);
  const places = (error?.stacks ?? []).slice(0, ERROR_LINES).map(({ file, line }) => `at ${file}:${line}`);
  const heading = test?.fullName ?? 'outside its tests';
  return [heading, ...message, ...places].join('\n  ');
}

/** Marks every line, because the gate takes any other line for the name of a file. */
function asComment(text: string): string {
  return text.replace(/^/gm, '# ');
}
