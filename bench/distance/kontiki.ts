import { type ChildProcess, fork } from 'node:child_process';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { SqlClientOptions } from 'kontiki/sqlite';
import { callChild, killChild } from '../support/ipc.ts';
import { sqliteDriverName } from '../support/sqlite-driver.ts';
import type { MemberRequest } from './member-process.ts';
import { type Rate, type System, schemaWith } from './workload.ts';

/** Three members of a service, from the given checkout. */
export function kontiki(build: string, directory: string, client: SqlClientOptions = {}): System {
  const children: ChildProcess[] = [];
  const driver = createRequire(import.meta.url).resolve(sqliteDriverName);
  const sql = { driver, migrations: [schemaWith('INTEGER')], client };
  return {
    async start(links) {
      const endpoints = links.map(({ far }, at) => `n${at}=127.0.0.1:${far}`);
      const starts = links.map(({ near }, at) => {
        const env = { ...process.env, KONTIKI_LOG_LEVEL: 'error', KONTIKI_LISTEN: `127.0.0.1:${near}` };
        const child = fork(new URL('member-process.js', import.meta.url), { env });
        const options = { id: `n${at}`, directory: join(directory, `n${at}`), endpoints, sql };
        children.push(child);
        return callChild<MemberRequest, object>(child, { kind: 'open', build, options });
      });
      await Promise.all(starts);
    },
    measure: (operation, seconds) =>
      Promise.all(
        children.map((child) =>
          callChild<MemberRequest, Rate>(child, { kind: 'measure', operation, seconds }),
        ),
      ),
    close: async () => void (await Promise.all(children.map(killChild))),
  };
}
