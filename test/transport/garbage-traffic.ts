import { connect as connectPlain, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { RaftNode, snapshotPolicy } from '../../src/index.ts';
import type { TransportStats } from '../../src/transport/contract.ts';
import { type TcpTransport, tcpTransport } from '../../src/transport/tcp/transport.ts';
import { Total } from '../node/nodes.ts';
import { singleNode } from '../support/replicas.ts';
import { certificateOf } from './certificates.ts';
import { FRAMES_PER_CONNECTION, generator, hostileStreams, type Role } from './hostile-streams.ts';
import { identityOf } from './tcp/world.ts';

export interface GarbageTrafficOptions {
  readonly link: 'plain' | 'encrypted';
  readonly as: Role;
  readonly frames: number;
  readonly seed: number;
}

export interface GarbageTrafficResult {
  /** The growth of the heap and of buffers, in bytes, since the first tenth of the frames was sent. */
  readonly growthBytes: number;
  readonly stats: TransportStats;
  /** The number of envelopes that the transport delivered. */
  readonly envelopes: number;
  /** The number of entries appended to the node's log during the run. */
  readonly entries: number;
  /** The number of unauthorized connections whose responses contained `SECRET`. */
  readonly leaks: number;
}

/** The endpoint or node under test, which listens on its own loopback port. */
interface Target {
  readonly transport: TcpTransport;
  envelopes(): number;
  lastIndex(): number;
  close(): Promise<void>;
}

const CONNECTIONS_AT_ONCE = 20;
/** A value stored in the state machine, which therefore appears in responses to reads. */
const SECRET = 7_131_719_232_931;

/** Sends `frames` frames of garbage to a new local endpoint, and reports their effect on it. */
export async function sendGarbageTraffic({
  link,
  as,
  frames,
  seed,
}: GarbageTrafficOptions): Promise<GarbageTrafficResult> {
  const tls = link === 'encrypted' ? { tls: certificateOf('n1') } : {};
  const transport = tcpTransport({ listen: '127.0.0.1:0', ...tls });
  const target = await (as === 'peer' ? openEndpoint(transport) : openNode(transport));
  const randomBelow = generator(seed);
  const streamOf = hostileStreams(randomBelow, as, 'n1');
  const rounds = Math.ceil(frames / FRAMES_PER_CONNECTION / CONNECTIONS_AT_ONCE);
  const lastIndex = target.lastIndex();
  let before = 0;
  let leaks = 0;
  try {
    for (let round = 0; round < rounds; round += 1) {
      // Take the baseline after a warm-up, because the runtime's own memory (compiled code, pools) grows at
      // first.
      if (round === Math.floor(rounds / 10)) before = await bytesInUse();
      const senders = Array.from({ length: CONNECTIONS_AT_ONCE }, async (_, sender) => {
        const dial = link === 'plain' ? dialPlain : (DIALLERS[randomBelow(DIALLERS.length)] ?? dialPlain);
        const answers = await send(dial(transport.address), streamOf(sender));
        const isAuthorized = link === 'plain' || dial === dialAsClient;
        if (!isAuthorized && answers.includes(packed(SECRET))) leaks += 1;
      });
      await Promise.all(senders);
    }
    return {
      growthBytes: (await bytesInUse()) - before,
      stats: transport.stats(),
      envelopes: target.envelopes(),
      entries: target.lastIndex() - lastIndex,
      leaks,
    };
  } finally {
    await target.close();
  }
}

async function openEndpoint(transport: TcpTransport): Promise<Target> {
  let envelopes = 0;
  await transport.open({
    identity: identityOf('n1'),
    receive: () => {
      envelopes += 1;
    },
    observe: () => {},
  });
  return { transport, envelopes: () => envelopes, lastIndex: () => 0, close: () => transport.close() };
}

async function openNode(transport: TcpTransport): Promise<Target> {
  const node = await RaftNode.open<number, number, string, number>({
    ...singleNode('n1'),
    transport,
    stateMachine: new Total(),
    serveClients: true,
    sessionsMax: 100,
    snapshots: snapshotPolicy({ entries: 1000, keepEntries: 0 }),
  });
  await node.waitForLeader();
  await node.propose(SECRET);
  return {
    transport,
    envelopes: () => 0,
    lastIndex: () => node.status().lastIndex,
    close: () => node.close(),
  };
}

type Dialler = (address: string) => Socket;

const connectOptions = (address: string) => ({ host: '127.0.0.1', port: Number(address.split(':')[1]) });
const dialPlain: Dialler = (address) => connectPlain(connectOptions(address));
const dialWith =
  (certificate: object): Dialler =>
  (address) =>
    connectTls({ ...connectOptions(address), ...certificate, rejectUnauthorized: false });
const dialAsClient = dialWith(certificateOf('client'));
const DIALLERS = [dialPlain, dialWith({}), dialWith(certificateOf('strange-client')), dialAsClient];

/** Sends `stream` and returns all bytes received in response. */
function send(socket: Socket, stream: Uint8Array): Promise<Buffer> {
  const answers: Buffer[] = [];
  return new Promise((resolve) => {
    socket
      .on('data', (bytes: Buffer) => answers.push(bytes))
      .on('error', () => {})
      .once('close', () => resolve(Buffer.concat(answers)));
    socket.end(stream);
  });
}

function packed(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeDoubleBE(value);
  return bytes;
}

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

/**
 * Returns the memory in use after garbage collection. Collects several times, because buffers are freed
 * asynchronously after a collection and are counted until then.
 */
async function bytesInUse(): Promise<number> {
  for (let collection = 0; collection < 3; collection += 1) {
    collectGarbage();
    await new Promise((resolve) => setImmediate(resolve));
  }
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
