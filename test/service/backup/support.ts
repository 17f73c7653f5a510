import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import type { Service } from 'kontiki/service';
import { expect } from 'vitest';
import { sqliteDriverName } from '../../../bench/support/sqlite-driver.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { type Outcome, runCli } from '../../support/cli.ts';

export const driver = createRequire(import.meta.url).resolve(sqliteDriverName);
export const sql = { driver, migrations: ['CREATE TABLE notes (text)'] };
export const PATIENTLY = { timeout: 60_000 };
export const GOLDEN = fileURLToPath(new URL('../../fixtures/service/format-2.backup', import.meta.url));

/** A module whose state machine adds numbers, and has snapshots. */
export const counter = {
  machine() {
    let total = 0;
    const stateMachine = {
      apply: (amount: number) => (total += amount),
      query: () => total,
      snapshot: () => [Buffer.from(String(total))],
      async restore(chunks: AsyncIterable<Uint8Array>) {
        for await (const chunk of chunks) total = Number(Buffer.from(chunk));
      },
    };
    return { stateMachine };
  },
};

/** Returns `kontiki` with these endpoints. Its `ok` expects the exit code 0, and returns the output. */
export function commandsFor(endpoints: readonly string[]) {
  const run = (...args: string[]): Promise<Outcome> =>
    runCli(args, testMachine({ variables: { KONTIKI_ENDPOINTS: endpoints.join() } }));
  const ok = async (...args: string[]): Promise<string> => {
    const { code, out, err } = await run(...args);
    expect(code, out + err).toBe(0);
    return out;
  };
  return Object.assign(run, { ok });
}

export const tokenOf = ({ locks }: Service): Promise<number> => locks.request('one', ({ token }) => token);

export async function fill(service: Service): Promise<void> {
  await service.kv.put('key', 'value');
  await service.sql.execute("INSERT INTO notes VALUES ('milk')");
  await service.machine().propose(5);
}

export async function expectFilled(service: Service): Promise<void> {
  expect((await service.kv.get('key'))?.value).toBe('value');
  expect((await service.sql.execute('SELECT text FROM notes')).rows).toEqual([{ text: 'milk' }]);
  expect(await service.machine().read(null)).toBe(5);
}
