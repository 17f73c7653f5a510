// One SQLite replica of `CrashCluster`, in a process of its own. It records what the database's syncs have made
// durable, so that the parent can discard the other writes after a kill.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { serialize } from 'node:v8';
import { hooks, NotLeader, ProposalDropped, RaftNode, snapshotPolicy } from 'kontiki';
import { sqliteStateMachine } from 'kontiki/sqlite';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { serveParent } from '../../dist/bench/support/ipc.js';
import { connectSqlite } from '../../dist/bench/support/sqlite-driver.js';

const { id, members, root, snapshotEntries } = JSON.parse(process.argv[2]);
const database = join(root, 'sqlite', id, 'state.db');

// The durable image is the content of both files when the latest completed sync of the WAL began.
const { fdatasync } = fs;
let syncsBegun = 0;
let latestRecorded = 0;
fs.fdatasync = (fd, done) => {
  if (fs.fstatSync(fd).ino !== fs.statSync(`${database}-wal`, { throwIfNoEntry: false })?.ino)
    return fdatasync(fd, done);
  const number = ++syncsBegun;
  const image = serialize({ database: fs.readFileSync(database), wal: fs.readFileSync(`${database}-wal`) });
  fdatasync(fd, (error) => {
    if (error === null && number > latestRecorded) {
      latestRecorded = number;
      fs.writeFileSync(join(root, `${id}.next-image`), image);
      fs.renameSync(join(root, `${id}.next-image`), join(root, `${id}.image`));
    }
    done(error);
  });
};
syncBuiltinESMExports();

const stateMachine = sqliteStateMachine({
  directory: join(database, '..'),
  connect: connectSqlite,
  // The token is not unique, so a command that is applied twice leaves two rows.
  migrations: ['CREATE TABLE notes (id INTEGER PRIMARY KEY, token TEXT)'],
  apply: (db, token) => db.prepare('INSERT INTO notes (token) VALUES (?)').run(token).lastInsertRowid,
  query: (db, sql) => db.prepare(sql).all(),
});

const { persistence } = stateMachine[hooks];
const { open } = persistence;
let storedIndex = 0;
persistence.open = async () => {
  const stored = await open();
  storedIndex = stored?.position.index ?? 0;
  return stored;
};

const opening = RaftNode.open({
  id,
  bootstrap: { members },
  storage: fileStorage({ directory: join(root, 'raft', id) }),
  transport: tcpTransport({ listen: members.find((member) => member.id === id).address }),
  stateMachine,
  serveClients: true,
  forwardProposals: true,
  requestTimeoutMs: 120_000,
  snapshots: snapshotPolicy({ entries: snapshotEntries, keepEntries: snapshotEntries / 4 }),
}).then((node) => {
  node.on('stopped', ({ error }) => {
    console.error(`${id} has stopped:`, error);
    process.exit(1);
  });
  return node;
});

const handlers = {
  status: (node) => ({ ...node.status(), storedIndex }),
  compaction: (node) => new Promise((resolve) => node.once('log-compacted', () => resolve(null))),
  read: (node, sql) => node.read(sql),
  digest: async (node) => {
    await node.read('SELECT 1');
    return stateMachine[hooks].digest();
  },
  backup: (node, path) => fs.promises.writeFile(path, node.backup()),
  // Proposes in a new session, or repeats the command in the session that `resume` names.
  session: async (node, { command, resume }) => {
    for (;;) {
      try {
        const session = await node.session(resume === undefined ? {} : { resume });
        resume = session.token;
        return { resume, command, result: await session.propose(command) };
      } catch (error) {
        // An election can drop the entry, in which case a caller must propose it again.
        if (!(error instanceof ProposalDropped || error instanceof NotLeader)) throw error;
      }
    }
  },
};
serveParent(async ({ kind, argument }) => {
  const node = await opening;
  try {
    return { value: await handlers[kind](node, argument) };
  } catch (error) {
    return { error: String(error) };
  }
});
