import { collectMetrics } from 'kontiki/prom-client';
import { collectDefaultMetrics, Registry } from 'prom-client';

/** Adds the routes for Kubernetes and Prometheus. They describe your cluster, so keep them off the internet. */
export function addMonitoring(app, cluster) {
  // Readiness fails while this instance cannot serve calls, so that it gets no traffic.
  app.get('/ready', async (_request, reply) => sendHealth(reply, await cluster.readiness()));

  // Liveness fails only if this instance needs a restart. It does not depend on the others.
  app.get('/live', async (_request, reply) => sendHealth(reply, await cluster.liveness()));

  // Alert rules and a dashboard for these metrics are in node_modules/kontiki/monitoring.
  const registry = new Registry();
  collectDefaultMetrics({ register: registry });
  collectMetrics({ registry, ...cluster.metrics });
  app.get('/metrics', (_request, reply) => {
    reply.type(registry.contentType);
    return registry.metrics();
  });
}

/** The reason can have the text of an error, so it goes only to the log. */
function sendHealth(reply, { ok, status, reason }) {
  if (!ok) reply.log.warn(reason);
  return reply.code(status).send();
}
