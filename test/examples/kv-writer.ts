import type { KvCluster } from './kv-cluster.ts';

/**
 * Writes one new key after another until it is stopped. It records the acknowledged writes, which must never
 * be lost.
 */
export class KvWriter {
  readonly acknowledged = new Map<string, string>();
  attempted = 0;
  longestGapMs = 0;
  readonly #cluster: Pick<KvCluster, 'members'>;
  readonly #prefix: string;
  #stopping = false;

  /** @param prefix - A prefix for this writer's keys, to keep the keys of several writers distinct. */
  constructor(cluster: Pick<KvCluster, 'members'>, prefix = '') {
    this.#cluster = cluster;
    this.#prefix = prefix;
  }

  async run(): Promise<void> {
    let lastAt = performance.now();
    for (let turn = 0; !this.#stopping;) {
      const { members } = this.#cluster;
      const { http } = members[turn % members.length] ?? { http: '' };
      this.attempted += 1;
      const key = `${this.#prefix}key-${this.attempted}`;
      const value = `value-${this.attempted}`;
      if (await put(http, key, value)) {
        this.acknowledged.set(key, value);
        this.longestGapMs = Math.max(this.longestGapMs, performance.now() - lastAt);
        lastAt = performance.now();
      } else {
        turn += 1;
      }
    }
  }

  stop(): void {
    this.#stopping = true;
  }
}

async function put(http: string, key: string, body: string): Promise<boolean> {
  try {
    const response = await fetch(`http://${http}/keys/${key}`, {
      method: 'PUT',
      body,
      signal: AbortSignal.timeout(1_000),
    });
    await response.arrayBuffer();
    return response.ok;
  } catch {
    return false;
  }
}
