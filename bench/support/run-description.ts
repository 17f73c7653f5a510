import { readFile } from 'node:fs/promises';
import { availableParallelism, cpus, type } from 'node:os';
import { join } from 'node:path';
import { run } from './load-program.ts';
import { THIS_BUILD } from './project.ts';

/** Returns what published figures say about their origin. */
export async function describeRun(): Promise<Record<'date' | 'release' | 'commit' | 'machine', string>> {
  const commit = await run('git', ['rev-parse', '--short=8', 'HEAD'], { cwd: THIS_BUILD }).catch(() => null);
  return {
    date: new Date().toISOString().slice(0, 10),
    release: await versionOf(THIS_BUILD),
    commit: commit?.stdout.trim() ?? 'unknown',
    machine: `${availableParallelism()} cores (${cpus()[0]?.model.trim() ?? 'unknown processor'}), ${type()}, Node ${process.versions.node}`,
  };
}

export async function versionOf(build: string): Promise<string> {
  return JSON.parse(await readFile(join(build, 'package.json'), 'utf8')).version;
}
