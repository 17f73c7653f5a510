import type { Service } from '../../../../src/service/service.ts';
import type { ServiceSpec } from '../../../model/scenario/feature-specs.ts';
import type { ServiceInstance } from '../../../worlds/world/simulated/service/instance.ts';

export type ValidCall = (service: Service) => Promise<unknown>;
type NamedCall = readonly [name: string, call: ValidCall];

/** A request for a lock waits for ever by default. This outlasts the lease of an earlier request that failed. */
const LOCK_TIMEOUT_MS = 10_000;

/** A few of these rows use up the room of a small disk. */
const LARGE_INSERT: NamedCall = [
  'a large insert',
  ({ sql }) => sql.execute('INSERT INTO tally VALUES (-1, zeroblob(40000))'),
];

const PUT: NamedCall = ['a put', ({ kv, id }) => kv.put(`valid/${id}`, 1)];

const OF_COORDINATION: readonly NamedCall[] = [
  ['a delete', ({ kv, id }) => kv.delete(`valid/${id}`)],
  ['a get', ({ kv, id }) => kv.get(`valid/${id}`)],
  ['a lock', ({ locks, id }) => locks.request(`valid/${id}`, { timeoutMs: LOCK_TIMEOUT_MS }, () => {})],
];

const OF_SQL: readonly NamedCall[] = [
  ['an insert', ({ sql }) => sql.execute('INSERT INTO tally VALUES (-1, 0)')],
  ['a query', ({ sql }) => sql.execute('SELECT count(*) FROM tally')],
  [
    'a transaction',
    async ({ sql, id }) => {
      const transaction = await sql.transaction();
      try {
        await transaction.execute('INSERT OR REPLACE INTO registers VALUES (?, 1)', [`valid/${id}`]);
        await transaction.commit();
      } finally {
        transaction.close();
      }
    },
  ],
];

const OF_MACHINE: readonly NamedCall[] = [
  ['a command', (service) => service.machine().propose({ kind: 'write', key: 'valid', value: 0 })],
];

/** Returns one call of each kind that a healthy instance must serve. None of them disturbs the data of a workload. */
export function validCalls({ machine, heap, disks, sql }: ServiceSpec): NamedCall[] {
  // The workload of `heap` fills the store, which then refuses puts (docs/reference/memory.md).
  const puts = heap === undefined ? [PUT] : [];
  const ofSql = disks === undefined ? OF_SQL : [...OF_SQL, LARGE_INSERT];
  return [...puts, ...OF_COORDINATION, ...(sql ? ofSql : []), ...(machine ? OF_MACHINE : [])];
}

/** Makes a call on the application's thread. It fails if the instance is down, or dies meanwhile. */
export function callOn({ id, running }: ServiceInstance, call: ValidCall): Promise<unknown> {
  return running?.threads.call(() => call(running.service)) ?? Promise.reject(new Error(`${id} is down`));
}
