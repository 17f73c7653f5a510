import type { CliEnvironment } from '../../../cli/environment.ts';
import { nodeEnvironment } from '../../../cli/node-environment.ts';

/** A CLI environment for tests. It uses real files and captures all output; `interrupt` simulates Ctrl-C. */
export interface TestEnvironment extends CliEnvironment {
  readonly printed: string[];
  readonly errors: string[];
  /** The files passed to `writeNewFile`, which are captured instead of written. */
  readonly newFiles: { readonly name: string; readonly text: string }[];
  nowMs: number;
  interrupt(): void;
  /** Whether any Ctrl-C listener is registered. */
  listening(): boolean;
}

export function testMachine(
  options: { liveColumns?: number } & Partial<Pick<CliEnvironment, 'variables' | 'clientPlatform'>> = {},
): TestEnvironment {
  const { readText, prepareFile } = nodeEnvironment();
  const listeners: (() => void)[] = [];
  return {
    printed: [],
    errors: [],
    newFiles: [],
    nowMs: 0,
    print(text) {
      this.printed.push(text);
    },
    printError(text) {
      this.errors.push(text);
    },
    terminalColumns: options.liveColumns ?? null,
    isOutputTerminal: options.liveColumns !== undefined,
    colour: false,
    cores: 1,
    variables: options.variables ?? {},
    clientPlatform: options.clientPlatform,
    now() {
      return this.nowMs;
    },
    readText,
    prepareFile,
    writeNewFile(folder, name, text) {
      this.newFiles.push({ name, text });
      return `${folder}/${name}`;
    },
    onInterrupt(callback) {
      listeners.push(callback);
      return () => {
        listeners.splice(listeners.indexOf(callback), 1);
      };
    },
    interrupt: () => {
      for (const listener of [...listeners]) listener();
    },
    listening: () => listeners.length > 0,
  };
}
