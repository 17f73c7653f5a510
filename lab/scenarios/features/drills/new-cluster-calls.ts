import { SessionExpired } from '../../../../src/common/errors.ts';
import { messageOf } from '../../../../src/platform/thrown-value.ts';
import type { ExternalClient } from '../../../worlds/workload/external-clients.ts';

const KEY = 'drill';
/** No command of the workload has a negative value. */
const FORMER_VALUE = -10;
const NEW_VALUE = -20;

/** Gives a client a session with the cluster that is about to be replaced. */
export async function useFormerCluster(client: ExternalClient, timeoutMs: number): Promise<void> {
  await client.propose({ kind: 'write', key: KEY, value: FORMER_VALUE }, { timeoutMs });
}

/** Throws unless the cluster accepts a write, and has none that was made after its data was copied. */
export async function useNewCluster(client: ExternalClient, timeoutMs: number): Promise<void> {
  const command = { kind: 'cas', key: KEY, expected: null, value: NEW_VALUE } as const;
  // A command can fail when its session is evicted or expires, so the read decides.
  for (let attempt = 1; ; attempt += 1) {
    const failure: unknown = await client.propose(command, { timeoutMs }).then(
      () => null,
      (error: unknown) => error,
    );
    const read = await client.read({ kind: 'read', key: KEY }, { timeoutMs });
    if (read.kind === 'read' && read.value === NEW_VALUE) return;
    // A short session can expire while the client waits.
    if (failure !== null && attempt < (failure instanceof SessionExpired ? 50 : 3)) continue;
    const why = failure === null ? 'none' : messageOf(failure);
    throw new Error(`a client of the new cluster read ${JSON.stringify(read)} (write failure: ${why})`);
  }
}

/** Throws unless a client that must not follow the new cluster fails its call with that reason (docs/guide/clients.md). */
export async function expectClusterChanged(client: ExternalClient, timeoutMs: number): Promise<void> {
  const error: unknown = await client
    .propose({ kind: 'write', key: KEY, value: NEW_VALUE - 1 }, { timeoutMs })
    .then(
      () => new Error('its command was applied'),
      (thrown: unknown) => thrown,
    );
  if (Reflect.get(Object(error), 'reason') !== 'cluster-changed')
    throw new Error(`a client of the former cluster did not fail with cluster-changed: ${messageOf(error)}`);
}
