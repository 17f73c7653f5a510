import { describe, expect, it } from 'vitest';
import { clusterPerTest } from './cluster-per-test.ts';
import { eventually, KvCluster } from './kv-cluster.ts';

const ROUNDS = 3;
const READS = 12;
/** How long the old leader stays isolated after it resumes. */
const ISOLATED_MS = 1_500;

const startCluster = clusterPerTest();

/**
 * A leader that was paused while another was elected must not serve stale reads. No message about
 * the election reaches it, not even in its socket buffers when it resumes, so it must detect the situation by
 * itself.
 */
describe.each([
  ['a round of heartbeats', []],
  ['a lease', ['--clock-drift', '0.1']],
])('reads confirmed by %s', (_how, flags) => {
  it('are never stale when the leader is paused with SIGSTOP and resumes after another is elected', {
    timeout: 120_000,
  }, async () => {
    const running = await startCluster((directory) => KvCluster.startBehindProxies(directory, flags));
    let answered = 0;
    for (let round = 1; round <= ROUNDS; round += 1) {
      const old = await running.leader();
      await writeThrough(running, [old], `old-${round}`);
      // The leader has just reached a quorum, so it serves the read at once.
      expect(await read(running, old)).toBe(`old-${round}`);
      running.pause(old);
      running.blockTrafficTo(old);
      const others = running.members.map(({ id }) => id).filter((id) => id !== old);
      await writeThrough(running, others, `new-${round}`);
      running.blockTrafficTo(...others);
      // The first batch of reads waits in the paused leader's socket buffers. The second batch arrives after
      // it resumes.
      const reads = Array.from({ length: READS }, () => read(running, old));
      running.resume(old);
      reads.push(...Array.from({ length: READS }, () => read(running, old)));
      const allReads = Promise.all(reads);
      const whileIsolated = await Promise.race([allReads, delay(ISOLATED_MS)]);
      expect(whileIsolated, 'an isolated replica served a read').toBeUndefined();
      running.unblockTraffic();
      // The reads have been pending all along, and must now return the current value.
      const values = (await allReads).filter((value) => value !== null);
      expect(new Set(values)).toEqual(new Set([`new-${round}`]));
      answered += values.length;
    }
    // Require every read to succeed, so that a replica cannot pass the checks above by not responding.
    expect(answered).toBe(ROUNDS * 2 * READS);
  });
});

const delay = (ms: number): Promise<undefined> =>
  new Promise((resolve) => setTimeout(() => resolve(undefined), ms));

/** Writes `value` through one of the replicas `ids`, as soon as one of them is the leader. */
function writeThrough(running: KvCluster, ids: readonly string[], value: string): Promise<true> {
  return eventually(`${value} is written`, 30_000, async () => {
    for (const { id, http } of running.members) {
      if (!ids.includes(id)) continue;
      const response = await fetch(`http://${http}/keys/x`, {
        method: 'PUT',
        body: value,
        redirect: 'manual',
        signal: AbortSignal.timeout(5_000),
      }).catch(() => null);
      await response?.arrayBuffer();
      if (response?.ok) return true;
    }
    return null;
  });
}

/** Reads the key `x` from a replica. Returns null if the request fails. */
async function read(running: KvCluster, id: string): Promise<string | null> {
  const http = running.members.find((member) => member.id === id)?.http;
  const response = await fetch(`http://${http}/keys/x`, { signal: AbortSignal.timeout(10_000) }).catch(
    () => null,
  );
  const text = await response?.text().catch(() => null);
  return response?.ok === true ? (text ?? null) : null;
}
