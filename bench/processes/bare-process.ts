// A child process of the bare-Node ceiling: durable replication to three processes, without Raft. The leader
// sends the values of one event-loop turn to both followers and writes them to its own file. Each follower
// reports how many bytes it has synced, and a value is done once two of the three files hold it. There are no
// terms, checksums, framing or recovery.
import { once } from 'node:events';
import { fdatasync, fsyncSync, openSync, writeSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { serveParent } from '../support/ipc.ts';
import { type Load, type LoadTarget, measureLoad } from '../support/load.ts';

export type BareRequest =
  | { readonly kind: 'follow'; readonly file: string }
  | { readonly kind: 'lead'; readonly file: string; readonly ports: readonly number[] }
  | ({ readonly kind: 'measure' } & Load);

const FILE_BYTES = 32 * 1024 * 1024;
const REPORT_BYTES = 8;

let leader: LoadTarget | null = null;

serveParent(async (request: BareRequest): Promise<object> => {
  if (request.kind === 'follow') return { port: await follow(request.file) };
  if (request.kind === 'lead') {
    leader = await lead(request.file, request.ports);
    return {};
  }
  if (leader === null) throw new Error('received a measure request before lead');
  return measureLoad(leader, request);
});

/** Listens for the leader, and returns the port. */
async function follow(file: string): Promise<number> {
  let toLeader: Socket | null = null;
  const append = openLog(file, (bytes) => {
    const report = Buffer.allocUnsafe(REPORT_BYTES);
    report.writeDoubleLE(bytes);
    toLeader?.write(report);
  });
  const server = createServer({ noDelay: true }, (socket) => {
    toLeader = socket.on('data', append).on('error', () => process.exit(1));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

async function lead(file: string, ports: readonly number[]): Promise<LoadTarget> {
  const synced = [0, 0, 0];
  /** The batches in flight, oldest first, each with the log's size after it. */
  const batches: { readonly end: number; readonly resolve: () => void }[] = [];
  const onSynced = (member: number, bytes: number): void => {
    synced[member] = bytes;
    const [, committed = 0] = synced.toSorted((a, b) => a - b);
    while (batches[0] !== undefined && batches[0].end <= committed) batches.shift()?.resolve();
  };
  const append = openLog(file, (bytes) => onSynced(0, bytes));
  const sockets = ports.map((port, at) => {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => process.exit(1));
    return socket.on('readable', () => {
      for (let report = socket.read(REPORT_BYTES); report !== null; report = socket.read(REPORT_BYTES))
        onSynced(at + 1, report.readDoubleLE());
    });
  });
  await Promise.all(sockets.map((socket) => once(socket, 'connect')));
  let end = 0;
  let values: Uint8Array[] = [];
  let batchDone = Promise.resolve();
  const flush = (resolve: () => void): void => {
    const bytes = Buffer.concat(values);
    values = [];
    end += bytes.length;
    batches.push({ end, resolve });
    for (const socket of sockets) socket.write(bytes);
    append(bytes);
  };
  return {
    propose(value) {
      if (values.push(value) === 1) batchDone = new Promise((resolve) => setImmediate(flush, resolve));
      return batchDone;
    },
  };
}

/**
 * Returns a function that appends to a file, with one sync in flight at a time. The file is filled in advance
 * and reused as a ring, so that a sync never has to write metadata.
 *
 * @param onSynced - Receives the total number of bytes that are durable.
 */
function openLog(file: string, onSynced: (bytes: number) => void): (bytes: Buffer) => void {
  const descriptor = openSync(file, 'w');
  // Fill the file one page at a time. After a single large write, Linux may cache it in large folios, and each
  // small write would then dirty a whole folio.
  const page = Buffer.alloc(4096);
  for (let filled = 0; filled < FILE_BYTES; filled += page.length) writeSync(descriptor, page);
  fsyncSync(descriptor);
  let written = 0;
  let isSyncing = false;
  const sync = (): void => {
    const covered = written;
    isSyncing = true;
    fdatasync(descriptor, (error) => {
      if (error !== null) throw error;
      isSyncing = false;
      if (written > covered) sync();
      onSynced(covered);
    });
  };
  return (bytes) => {
    written += writeSync(descriptor, bytes, 0, bytes.length, written % FILE_BYTES);
    if (!isSyncing) sync();
  };
}
