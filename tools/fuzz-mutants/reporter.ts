import { relative } from 'node:path';
import type { Reporter, TestCase, TestModule } from 'vitest/node';

/** One line of the reporter's output. The name of a test has the form that `--testNamePattern` matches. */
export interface TestEvent {
  readonly state: string;
  readonly file: string;
  readonly name?: string;
}

/** A Vitest reporter that prints a line of JSON as each file begins and ends, and as each test ends. */
export default class JsonLinesReporter implements Reporter {
  onTestModuleQueued = (module: TestModule): void => print('began', module);
  onTestModuleEnd = (module: TestModule): void => print(module.state(), module);
  onTestCaseResult(test: TestCase): void {
    print(test.result().state, test.module, test.fullName);
  }
}

function print(state: string, { moduleId }: TestModule, name?: string): void {
  console.log(JSON.stringify({ state, file: relative('.', moduleId).replaceAll('\\', '/'), name }));
}
