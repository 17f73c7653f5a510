import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { Machine } from '../../../lab/cli/machine.ts';
import { nodeMachine } from '../../../lab/cli/node-machine.ts';

/** A CLI environment for tests. It uses real files and captures all output; `interrupt` simulates Ctrl-C. */
export interface TestMachine extends Machine {
  readonly printed: string[];
  readonly complained: string[];
  /** The files passed to `writeNewFile`, which are captured instead of written. */
  readonly kept: { readonly name: string; readonly text: string }[];
  nowMs: number;
  interrupt(): void;
  /** Whether any Ctrl-C listener is registered. */
  listening(): boolean;
}

export function testMachine(options: { liveColumns?: number } = {}): TestMachine {
  const { readText, prepareFile } = nodeMachine();
  const listeners: (() => void)[] = [];
  return {
    printed: [],
    complained: [],
    kept: [],
    nowMs: 0,
    print(text) {
      this.printed.push(text);
    },
    complain(text) {
      this.complained.push(text);
    },
    liveColumns: options.liveColumns ?? null,
    colour: false,
    cores: 1,
    now() {
      return this.nowMs;
    },
    readText,
    prepareFile,
    keepNew(folder, name, text) {
      this.kept.push({ name, text });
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

/** Creates a temporary folder that is removed when the test finishes. */
export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-cli-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}
