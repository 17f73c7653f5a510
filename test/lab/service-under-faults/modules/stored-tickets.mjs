import { app } from './tickets.mjs';

export default (cluster, context) =>
  app(cluster, context, () => cluster.kv.update('ticket', (last = 0) => last + 1));
