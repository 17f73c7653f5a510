// An ordinary server, which knows nothing of the lab.
import { hostname } from 'node:os';
import Fastify from 'fastify';

await Fastify()
  .get('/', async () => `fastify on ${hostname()}`)
  .listen({ port: 3000 });
