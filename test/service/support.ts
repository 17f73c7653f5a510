import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type ServiceOptions, start } from 'kontiki/service';
import { onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { temporaryFolder } from '../support/folders.ts';

export const DIST = fileURLToPath(new URL('../../dist', import.meta.url));

/** Starts a service that is closed with the test, and collects its log. */
export async function started(options: ServiceOptions = {}) {
  const log: string[] = [];
  const write = (first: unknown, text?: string) => void log.push(text ?? String(first));
  const logger = { info: write, warn: write, error: write } as never;
  const directory = options.temporary ? undefined : (options.directory ?? temporaryFolder());
  const service = await start({ logger, ...options, directory });
  onTestFinished(() => service.close());
  return Object.assign(service, { log });
}

export async function endpointsOf(...ids: string[]): Promise<string[]> {
  const ports = await freePorts(ids.length);
  return ids.map((id, at) => `${id}=127.0.0.1:${ports[at]}`);
}

/** Writes a module inside the package, where it can import the build as `kontiki`. */
export function moduleWith(text: string): string {
  const path = join(temporaryFolder(DIST), 'member.mjs');
  writeFileSync(path, text);
  return path;
}

export const COUNTER = `
import { CommandRefused } from 'kontiki';
export function machine() {
  let total = 0;
  const apply = (command) => {
    if (command === 'refuse') throw new CommandRefused('not today', { day: 1 });
    if (command === 'throw') throw Object.assign(new RangeError('a bug'), { code: 'E_BUG', retry() {} });
    if (command === 'exit') process.exit(7);
    if (command === 'block') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);
    else total += command;
    return total;
  };
  return { stateMachine: { apply, query: () => total } };
}`;
