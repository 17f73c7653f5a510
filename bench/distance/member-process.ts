// A child process with one member of a service, and its callers.
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ServiceOptions } from 'kontiki/service';
import type { SqlClient } from 'kontiki/sqlite';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { serveParent } from '../support/ipc.ts';
import {
  CALLERS,
  GUARDED_SET,
  INCREMENT,
  INSERT,
  MIX,
  NAMED_INSERT,
  NUMBERED_INSERT,
  type Operation,
  type Rate,
  SELECT,
  SET,
  TEXT,
  USER_COUNT,
} from './workload.ts';

export type MemberRequest =
  | { readonly kind: 'open'; readonly build: string; readonly options: ServiceOptions }
  | { readonly kind: 'measure'; readonly operation: Operation; readonly seconds: number };

const clock = nodeClock();
const anyUser = (): number => 1 + randomInt(USER_COUNT);
let sql: SqlClient;

const operations: Record<Operation, () => Promise<unknown>> = {
  insert: () => sql.execute(INSERT, [anyUser(), TEXT]),
  named: () =>
    randomInt(2) === 0
      ? sql.execute(NUMBERED_INSERT, [anyUser(), TEXT])
      : sql.execute(NAMED_INSERT, { author: anyUser(), text: TEXT }),
  update: () => sql.execute(INCREMENT, [anyUser()]),
  async transaction() {
    const tx = await sql.transaction();
    try {
      const [user] = (await tx.execute(SELECT, [`u${anyUser()}`])).rows;
      await tx.execute(SET, [Number(user?.visits) + 1, Number(user?.id)]);
      await tx.execute(INSERT, [Number(user?.id), TEXT]);
      await tx.commit();
    } finally {
      tx.close();
    }
  },
  async guarded() {
    const query = { sql: SELECT, args: [`u${anyUser()}`], consistency: 'local' } as const;
    for (;;) {
      const [user] = (await sql.execute(query)).rows;
      const [id, visits] = [Number(user?.id), Number(user?.visits)];
      try {
        return await sql.batch([
          [GUARDED_SET, [visits, visits + 1, id]],
          [INSERT, [id, TEXT]],
        ]);
      } catch (error) {
        if (Object(error).extendedCode !== 'SQLITE_CONSTRAINT_NOTNULL') throw error;
      }
    }
  },
  writes: () => operations[randomInt(MIX) === 0 ? 'transaction' : 'insert'](),
};

serveParent(async (request: MemberRequest) => {
  if (request.kind === 'measure') return measure(operations[request.operation], request.seconds);
  const { start } = await import(pathToFileURL(join(request.build, 'dist/src/service/index.js')).href);
  ({ sql } = await start(request.options));
  return {};
});

async function measure(call: () => Promise<unknown>, seconds: number): Promise<Rate> {
  const beganAt = clock.now();
  let [succeeded, failed] = [0, 0];
  const repeat = async (): Promise<void> => {
    while (clock.now() < beganAt + 1000 * seconds)
      await call().then(
        () => succeeded++,
        () => failed++,
      );
  };
  await Promise.all(Array.from({ length: CALLERS }, repeat));
  return { perSecond: (1000 * succeeded) / (clock.now() - beganAt), failed };
}
