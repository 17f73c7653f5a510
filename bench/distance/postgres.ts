import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PostgresServers } from '../support/postgres-servers.ts';
import {
  CALLERS,
  INCREMENT,
  INSERT,
  type Link,
  MIX,
  type Operation,
  type Rate,
  SELECT,
  SET,
  type System,
  schemaWith,
  TEXT,
  USER_COUNT,
} from './workload.ts';

const bind = (sql: string, ...values: string[]): string =>
  sql.replaceAll('?', () => values.shift() as string);
const SCRIPTS = {
  insert: bind(INSERT, ':id', `'${TEXT}'`),
  update: bind(INCREMENT, ':id'),
  transaction: `BEGIN;
    ${bind(SELECT, "'u' || :id")} FOR UPDATE \\gset
    ${bind(SET, ':visits + 1', ':id')};
    ${bind(INSERT, ':id', `'${TEXT}'`)};
    COMMIT`,
};

/** The callers are `pgbench`, and a third of them are beside the primary. */
export class Postgres implements System {
  readonly #servers: PostgresServers;
  readonly #directory: string;
  #ports: number[] = [];

  constructor(programs: string, directory: string) {
    this.#servers = new PostgresServers(programs, directory);
    this.#directory = directory;
  }

  async start(links: readonly Link[]): Promise<void> {
    const [{ near, far }] = links as [Link];
    this.#ports = [near, far, far];
    for (const [name, script] of Object.entries(SCRIPTS))
      writeFileSync(join(this.#directory, name), `\\set id random(1, ${USER_COUNT})\n${script};\n`);
    await this.#servers.start(links, schemaWith('SERIAL'));
  }

  async measure(operation: Operation, seconds: number): Promise<Rate[]> {
    if (operation !== 'writes' && !Object.hasOwn(SCRIPTS, operation)) return [];
    const scripts =
      operation === 'writes' ? ['-f', `insert@${MIX - 1}`, '-f', 'transaction'] : ['-f', operation];
    return Promise.all(
      this.#ports.map(async (port) => {
        const report = await this.#servers.run(
          'pgbench',
          '-n',
          '-p',
          port,
          '-c',
          CALLERS,
          '-j',
          CALLERS,
          '-T',
          seconds,
          ...scripts,
        );
        return {
          perSecond: Number(/^tps = ([\d.]+)/m.exec(report)?.[1]),
          failed: Number(/failed transactions: (\d+)/.exec(report)?.[1] ?? 0),
        };
      }),
    );
  }

  close(): Promise<void> {
    return this.#servers.close();
  }
}
