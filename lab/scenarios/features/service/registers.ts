import { NotLeader } from '../../../../src/common/errors.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Service } from '../../../../src/service/service.ts';
import { SqlError } from '../../../../src/sqlite/index.ts';
import type { KvCall, KvResult } from '../../../worlds/workload/history.ts';
import type { ClientTarget } from '../../../worlds/workload/kv-target.ts';
import type { ServiceInstance } from '../../../worlds/world/simulated/service/instance.ts';

/** Makes the instances serve the scenario's clients, as if over HTTP. The values are in a table, or else in the service's keys. */
export function registersOn(instances: readonly ServiceInstance[], hasSql: boolean): ClientTarget {
  const ids = instances.map(({ id }) => id);
  // A client tries the next instance after this error.
  const refusal = new NotLeader(null);
  const request = async (id: NodeId, call: KvCall): Promise<KvResult> => {
    const running = instances[ids.indexOf(id)]?.running;
    if (!running || running.signal.aborted) throw refusal;
    return running.threads
      .call(() => (hasSql ? inTable : inKeys)(running.service, call))
      .catch((error) => {
        throw error instanceof SqlError || error.reason === 'condition-failed' ? refusal : error;
      });
  };
  const noSessions = (): Promise<never> => Promise.reject(new Error('a service manages its own sessions'));
  return {
    replicas: () => ids,
    propose: request,
    read: request,
    openSession: noSessions,
    proposeIn: noSessions,
  };
}

async function inTable({ sql }: Service, call: KvCall): Promise<KvResult> {
  const { kind, key } = call;
  if (kind === 'read') {
    const { rows } = await sql.execute('SELECT value FROM registers WHERE key = :key', { key });
    return { kind, value: (rows[0]?.value ?? null) as number | null };
  }
  if (kind === 'write') {
    await sql.execute(
      'INSERT INTO registers VALUES (?, ?) ON CONFLICT (key) DO UPDATE SET value = excluded.value',
      [key, call.value],
    );
    return { kind };
  }
  const { rowsAffected } = await (call.expected === null
    ? sql.execute('INSERT OR IGNORE INTO registers VALUES (?, ?)', [key, call.value])
    : sql.execute('UPDATE registers SET value = ? WHERE key = ? AND value = ?', [
        call.value,
        key,
        call.expected,
      ]));
  return { kind, swapped: rowsAffected === 1 };
}

async function inKeys({ kv }: Service, call: KvCall): Promise<KvResult> {
  const { kind, key } = call;
  if (kind === 'write') return kv.put(key, call.value).then(() => ({ kind }));
  const entry = await kv.get<number>(key);
  const value = entry?.value ?? null;
  if (kind === 'read') return { kind, value };
  if (value === call.expected) await kv.put(key, call.value, { ifRevision: entry?.modRevision ?? 0 });
  return { kind, swapped: value === call.expected };
}
