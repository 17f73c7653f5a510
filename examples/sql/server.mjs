// One server of a replicated SQL database. Start three of them: node server.mjs n1, then n2 and n3.
//
//   POST /execute   [["INSERT INTO notes (text) VALUES (?) RETURNING id", "milk"], ["DELETE FROM drafts"]]
//                   Runs a batch of statements atomically, and returns the rows of each.
//   POST /query     ["SELECT * FROM notes WHERE id > :id", { "id": 0 }]
//                   Add ?consistency=lease or ?consistency=local for a faster read than a linearizable one.
//   GET  /status
//
// The server runs any SQL that it receives, so serve only trusted clients.
import { createServer, STATUS_CODES } from 'node:http';
import { InvalidOptions, KontikiError, RaftNode, ValueRefused } from 'kontiki';
import { SqlClient, SqlError, sqlDatabase } from 'kontiki/sqlite';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';

const BODY_BYTES_MAX = 1024 * 1024;

// MEMBERS lists the Raft address of each server, and PORT is the HTTP port of this one.
const members = (process.env.MEMBERS ?? 'n1=127.0.0.1:7101,n2=127.0.0.1:7102,n3=127.0.0.1:7103')
  .split(',')
  .map((member) => ({ id: member.split('=')[0], address: member.split('=')[1] }));
const self = members.find(({ id }) => id === process.argv[2]);
if (self === undefined) {
  console.error(`usage: node server.mjs ${members.map(({ id }) => id).join('|')}`);
  process.exit(2);
}
const port = Number(process.env.PORT ?? 8101 + members.indexOf(self));

const stateMachine = sqlDatabase({ directory: `data/${self.id}/sqlite` });

const node = await RaftNode.open({
  id: self.id,
  group: 'sql',
  bootstrap: { members },
  storage: fileStorage({ directory: `data/${self.id}/raft` }),
  // Beyond the loopback, all servers need the same secret, from `npx kontiki secret`.
  transport: tcpTransport({ listen: self.address, secret: process.env.KONTIKI_SECRET }),
  stateMachine,
  // This lets `kontiki sql` and other processes use the database too.
  serveClients: true,
  // Lease reads are correct as long as the clocks' rates differ by less than this.
  raft: { clockDriftMaxRatio: 0.1 },
});

// The client works on a follower too. Drizzle, Kysely and Prisma accept it in place of libSQL's.
const db = new SqlClient(node, { intMode: 'bigint' });

class BadRequest extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

function statementOf(value) {
  if (!Array.isArray(value)) throw new BadRequest(400, 'expected a statement: [sql, ...parameters]');
  const [sql, ...args] = value;
  return { sql, args: args[0]?.constructor === Object ? args[0] : args };
}

async function answer(request) {
  const [path, search] = request.url.split('?');
  const route = `${request.method} ${path}`;
  if (route === 'POST /execute') {
    const batch = await readJson(request);
    if (!Array.isArray(batch)) throw new BadRequest(400, 'expected a list of statements');
    return (await db.batch(batch.map(statementOf))).map(({ rows }) => rows);
  }
  if (route === 'POST /query') {
    const statement = statementOf(await readJson(request));
    const consistency = new URLSearchParams(search).get('consistency') ?? 'linearizable';
    const [{ rows }] = await new SqlClient(node, { intMode: 'bigint', consistency }).batch(
      [statement],
      'read',
    );
    return rows;
  }
  if (route === 'GET /status') return { sqliteVersion: stateMachine.sqliteVersion, ...node.status() };
  throw new BadRequest(404, 'expected POST /execute, POST /query or GET /status');
}

async function readJson(request) {
  const chunks = [];
  let bytes = 0;
  for await (const chunk of request) {
    bytes += chunk.length;
    if (bytes <= BODY_BYTES_MAX) chunks.push(chunk);
  }
  if (bytes > BODY_BYTES_MAX) throw new BadRequest(413, `the body exceeds ${BODY_BYTES_MAX} bytes`);
  try {
    return JSON.parse(Buffer.concat(chunks).toString());
  } catch {
    throw new BadRequest(400, 'expected JSON');
  }
}

/** Only these errors are written for the caller. The text of any other can have paths or addresses, so it goes to the log. */
function isRefusal(error) {
  return [BadRequest, SqlError, InvalidOptions, ValueRefused].some((type) => error instanceof type);
}

function statusOf(error) {
  if (error instanceof BadRequest) return error.status;
  if (isRefusal(error) || error instanceof TypeError || error instanceof RangeError) return 400;
  // After a 503 the batch can be sent again. After a 504 it may have been applied.
  if (error instanceof KontikiError) return error.outcomeKnown ? 503 : 504;
  return 500;
}

// JSON has neither big integers nor bytes, so they are sent as decimal and base64 strings.
function toJson(_key, value) {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  return value instanceof ArrayBuffer ? Buffer.from(value).toString('base64') : value;
}

const server = createServer(async (request, response) => {
  const send = (status, body) => {
    const text = `${JSON.stringify(body, toJson)}\n`;
    response.writeHead(status, { 'content-type': 'application/json' }).end(text);
  };
  try {
    send(200, await answer(request));
  } catch (error) {
    const status = statusOf(error);
    if (!isRefusal(error)) console.error(`${self.id} has failed a request: ${error}`);
    send(status, { error: isRefusal(error) ? error.message : STATUS_CODES[status] });
  }
});
server.listen(port, '127.0.0.1', () => console.log(`${self.id} serves http://127.0.0.1:${port}`));

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => node.close());
// The node closes the database when it stops.
node.once('stopped', ({ error }) => {
  if (error !== null) {
    console.error(`${self.id} has stopped: ${error.message}`);
    process.exitCode = 1;
  }
  server.close();
  setTimeout(() => server.closeAllConnections(), 1_000).unref();
});
