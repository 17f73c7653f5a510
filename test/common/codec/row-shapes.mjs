// Rows as programs store them. Each function makes a row from its id.
const fields = (count, prefix, fieldAt) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, fieldAt(at)]));
const uuidOf = (id) => `${String(id).padStart(8, '0')}-0000-4000-8000-000000000000`;

export const rowShapes = {
  'only an id': (id) => ({ id }),
  orders: (id) => ({ id, customer: `customer-${id}`, status: 'open', total: id + 0.5, at: 1.7e12 + id }),
  tickets: (id) => ({
    id,
    title: `Ticket number ${id}`,
    isOpen: true,
    tags: ['red', 'blue'],
    at: new Date(id),
  }),
  'four UUIDs': (id) => ({ id, ...fields(4, 'uuid', (at) => uuidOf(id + at)) }),
  'short posts': (id) => ({ id, author: 'Ada', body: `${id}`.padEnd(180, 'x') }),
  'long posts': (id) => ({ id, author: 'Ada', body: `${id}`.padEnd(4000, 'x') }),
  'short posts in Chinese': (id) => ({ id, body: `${id}`.padEnd(70, '語') }),
  'long posts with one emoji': (id) => ({ id, body: `🙂${id}`.padEnd(4000, 'x') }),
  'tracks of pairs': (id) => ({ id, points: Array.from({ length: 100 }, (_, at) => [at, 7]) }),
  'tracks of points': (id) => ({
    id,
    points: Array.from({ length: 50 }, (_, x) => ({ x: x + 0.5, y: 0.25 })),
  }),
  vectors: (id) => ({ id, vector: Array.from({ length: 384 }, (_, at) => at + 0.5) }),
  'lists of flags': (id) => ({ id, flags: Array.from({ length: 100 }, (_, at) => at % 2 === 0) }),
  'lists of letters': (id) => ({ id, cells: Array(81).fill('x') }),
  'empty lists and objects': (id) => ({ id, tags: [], notes: [], options: {} }),
  '12 counters': (id) => ({ id, ...fields(12, 'counter', (at) => at) }),
  '18 texts': (id) => ({ id, ...fields(18, 'text', (at) => `v${at}`) }),
  '22 counters': (id) => ({ id, ...fields(22, 'column', (at) => at) }),
  '42 counters': (id) => ({ id, ...fields(41, 'wide', (at) => at) }),
  'optional fields': (id) => ({
    id,
    ...Object.fromEntries(Object.entries(fields(8, 'option', () => true)).filter((_, at) => (id >> at) & 1)),
  }),
  'scores by name': (id) => ({ id, scores: fields(3, `user-${id}-`, (at) => at) }),
  'counts by status code': (id) => ({ id, counts: { 200: id, 404: 1 } }),
  hashes: (id) => ({ id, hash: Buffer.alloc(32, id) }),
  pictures: (id) => ({ id, picture: Buffer.alloc(20_000, id) }),
  bigints: (id) => ({ id, cents: BigInt(id), wei: 2n ** 200n + BigInt(id) }),
};

/** The rows of SQL results, as they are sent. */
export const sqlShapes = {
  ...Object.fromEntries(
    [1, 3, 11, 22, 43].map((count) => [`${count} integers`, (id) => Array(count).fill(BigInt(id))]),
  ),
  orders: (id) => [BigInt(id), `customer-${id}`, 'open', id + 0.5, null],
  posts: (id) => [BigInt(id), `${id}`.padEnd(4000, 'x')],
  'posts in Chinese': (id) => [BigInt(id), `${id}`.padEnd(1000, '語')],
  hashes: (id) => [Buffer.alloc(32, id)],
  pictures: (id) => [BigInt(id), Buffer.alloc(20_000, id)],
};
