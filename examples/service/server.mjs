// Runs one instance. Without settings it is a standalone member, for development. In production, these variables
// place it in a cluster:
//
//   KONTIKI_ENDPOINTS  all members, as ID=HOST:PORT, separated by commas
//   KONTIKI_SECRET     the cluster's secret, from `npx kontiki secret`. A client can have one from `npx kontiki credential`.
//   KONTIKI_ID         the id of this member, unless that is its host name
//   KONTIKI_DIRECTORY  the directory for this member's data
//   KONTIKI_ROLE       `client` for an instance that is no member, and needs neither an id nor a directory
import Fastify from 'fastify';
import { start } from 'kontiki/service';
import { setUp } from './app.mjs';
import { sql } from './database.mjs';
import { addMonitoring } from './monitoring.mjs';

const { HOST = '127.0.0.1', PORT = '8001', LOG_LEVEL = 'warn' } = process.env;
const app = Fastify({ logger: { level: LOG_LEVEL } });

// This waits until the cluster can serve calls, and logs what it is waiting for.
const cluster = await start({
  sql,
  logger: app.log,
  // If the database fails, keys, locks and jobs keep working.
  onGroupFailure: 'isolate',
});
await setUp(app, cluster);
addMonitoring(app, cluster);

// To shut down, first finish the requests in progress, and then release the locks and transfer leadership.
app.addHook('preClose', async () => {
  // Otherwise the connection of such a request would stay open for another 72 seconds.
  app.server.keepAliveTimeout = 1;
  // A browser's spare connection never carries a request, and would keep the server open.
  setTimeout(() => app.server.closeAllConnections(), 10_000).unref();
});
app.addHook('onClose', () => cluster.close());
process.on('SIGINT', () => app.close());
process.on('SIGTERM', () => app.close());

const address = await app.listen({ host: HOST, port: Number(PORT) });
console.log(address);
