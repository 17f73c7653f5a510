import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DrivenMachine } from './driven-machine.ts';

it('a snapshot that is never read stops postponing checkpoints, and then fails', async () => {
  const driven = await DrivenMachine.open();
  const iterator = driven.machine.snapshot()[Symbol.asyncIterator]();
  await driven.exec('CREATE TABLE ballast (a); INSERT INTO ballast VALUES (zeroblob(68000000))');
  expect(statSync(join(driven.directory, 'state.db')).size).toBeGreaterThan(68_000_000);
  await expect(iterator.next()).rejects.toThrow('read too late');
});
