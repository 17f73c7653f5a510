import Fastify from 'fastify';
import { start } from 'kontiki/service';
import { setUp } from './app.mjs';

const app = Fastify({ logger: { level: process.env.LOG_LEVEL ?? 'warn' } });
// The KONTIKI_* variables name the members and the files.
const cluster = await start({ logger: app.log, onGroupFailure: 'isolate' });
await setUp(app, cluster);
app.addHook('preClose', async () => void Object.assign(app.server, { keepAliveTimeout: 1 })); // Or wait 72 s.
app.addHook('onClose', () => cluster.close());
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => app.close());
console.log(await app.listen({ host: process.env.HOST ?? '127.0.0.1', port: process.env.PORT ?? 8001 }));
