/** Adds the application to a Fastify instance. `server.mjs` gives it a real cluster, and the test a simulated one. */
export async function setUp(app, cluster) {
  const flags = await cluster.kv.mirror('flags/');
  cluster.jobs.schedule('report', '*/2 * * * * *', ({ scheduledFor, lock }) =>
    cluster.kv.put('report', { scheduledFor, by: cluster.id }, { ifLock: lock }),
  );
  app.get('/flags', async () => Object.fromEntries(flags));
  app.put('/flags/:name', ({ params, body }) => cluster.kv.put(`flags/${params.name}`, body));
  app.get('/report', async () => (await cluster.kv.get('report'))?.value ?? null);
  app.post('/visits/:customer', ({ params: { customer } }) =>
    cluster.locks.request(`customer/${customer}`, { timeoutMs: 5000 }, async (lock) => {
      const visits = ((await cluster.kv.get(`visits/${customer}`))?.value ?? 0) + 1;
      return { visits, ...(await cluster.kv.put(`visits/${customer}`, visits, { ifLock: lock })) };
    }),
  );
  const answer = (reply, { status, reason }) => reply.code(status).send(reason);
  app.get('/ready', async (_, reply) => answer(reply, await cluster.readiness()));
  app.get('/live', async (_, reply) => answer(reply, await cluster.liveness()));
}
