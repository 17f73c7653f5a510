import type { Registry } from 'prom-client';
import type { KvNode } from './http-addresses.ts';

/**
 * Creates the Prometheus registry. `prom-client` is imported lazily, because only `/metrics` needs it and it
 * must be installed separately (`npm install prom-client`).
 */
export async function metricsRegistry(node: KvNode): Promise<Registry> {
  const [{ collectMetrics }, { default: client }] = await Promise.all([
    import('kontiki/prom-client'),
    import('prom-client'),
  ]);
  const registry = new client.Registry();
  collectMetrics({ registry, nodes: [node] });
  return registry;
}
