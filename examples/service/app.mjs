// The application. Each function shows one feature, so delete those that you do not need.

/** Adds the application to a Fastify instance. `server.mjs` gives it a real cluster, and the test a simulated one. */
export async function setUp(app, cluster) {
  app.setErrorHandler(hideErrors);
  addOrders(app, cluster);
  addVisits(app, cluster);
  addReport(app, cluster);
  await addFlags(app, cluster);
}

/** Fastify would send the text of every error, which can have SQL, paths or addresses. Only its own refusals are for the caller. */
function hideErrors(error, request, reply) {
  if (error.statusCode < 500) return reply.send(error);
  request.log.error(error);
  return reply.code(500).send({ message: 'the request has failed' });
}

/** SQL: every instance reads and writes the same database. Its tables are defined in `migrations`. */
function addOrders(app, { sql }) {
  const body = { type: 'object', required: ['item'], properties: { item: { type: 'string' } } };

  // A write that has timed out may still be applied. The caller chooses the id, so it can safely try again.
  app.put('/orders/:id', { schema: { body } }, async (request) => {
    const order = { id: request.params.id, item: request.body.item };
    await sql.execute(
      'INSERT INTO orders (id, item) VALUES (:id, :item) ON CONFLICT (id) DO UPDATE SET item = :item',
      order,
    );
    return order;
  });

  app.get('/orders/:id', async (request, reply) => {
    const { rows } = await sql.execute('SELECT id, item FROM orders WHERE id = ?', [request.params.id]);
    if (rows.length === 0) return reply.code(404).send({ message: 'there is no such order' });
    return rows[0];
  });
}

/** A lock: of all instances, only one at a time works on a customer. */
function addVisits(app, { kv, locks }) {
  app.post('/visits/:customer', (request) => {
    const { customer } = request.params;
    return locks.request(`customer/${customer}`, { timeoutMs: 5000 }, async (lock) => {
      const entry = await kv.get(`visits/${customer}`);
      const visits = (entry?.value ?? 0) + 1;
      // An instance that was paused may have lost its lock by now. With `ifLock`, its write is then refused.
      await kv.put(`visits/${customer}`, visits, { ifLock: lock });
      return { visits };
    });
  });
}

/** A job: every instance schedules it, and one of them runs it. A run is repeated if its instance fails. */
function addReport(app, { id, jobs, kv, sql }) {
  const everyTwoSeconds = '*/2 * * * * *';
  jobs.schedule('report', everyTwoSeconds, async ({ scheduledFor, lock }) => {
    const { rows } = await sql.execute('SELECT count(*) AS orders FROM orders');
    await kv.put('report', { orders: rows[0].orders, scheduledFor, by: id }, { ifLock: lock });
  });

  app.get('/report', async () => {
    const entry = await kv.get('report');
    return entry?.value ?? null;
  });
}

/** Feature flags: a mirror is a local copy of some keys that follows their changes, so reading it costs no call. */
async function addFlags(app, { kv }) {
  const flags = await kv.mirror('flags/');
  app.get('/flags', async () => Object.fromEntries(flags));
  app.put('/flags/:name', (request) => kv.put(`flags/${request.params.name}`, request.body));
}
