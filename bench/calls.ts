// Counts the library's function calls for one proposal, from V8's coverage counters. Unlike a time, the count
// hardly depends on the machine.
import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { CallCounts } from './processes/calls-process.ts';
import { row } from './support/table.ts';

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

/**
 * Runs the `calls` benchmark.
 *
 * @param other - A checkout of another version, in which `npm ci` has run.
 */
export function benchCalls(other: string | undefined): void {
  console.log(
    '\nOne proposal at a time on three replicas in one process, with storage and network in memory',
  );
  row('', 'calls', 'functions', 'files');
  const builds = { this: pathOf('../..'), ...(other === undefined ? {} : { other: resolve(other) }) };
  for (const [name, build] of Object.entries(builds)) {
    const output = execFileSync(process.execPath, [pathOf('./processes/calls-process.js'), build]);
    const { calls, functions, files }: CallCounts = JSON.parse(String(output));
    row(name, calls.toFixed(0), String(functions), String(files));
  }
}
