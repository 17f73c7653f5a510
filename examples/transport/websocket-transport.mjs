// A transport over WebSockets, with the package `ws`. It passes `transportConformance`. It neither encrypts nor
// authenticates, so use it only on a trusted network. See docs/guide/storage-and-transports.md.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { decodeEnvelope, encodeEnvelope, TransportFailed } from 'kontiki/transport';
import { WebSocket, WebSocketServer } from 'ws';

const QUEUED_BYTES_MAX = 16 * 1024 * 1024;
const RECONNECT_MS = 100;
const TIMEOUT_MS = 5000;

/** Each replica sends on the connections that it opens, and receives on those that it accepts. */
export class WebSocketTransport {
  messageBytesMax = 64 * 1024 * 1024;
  /** The longest that a peer takes to notice a dead connection and open another. A new cluster first waits this long. */
  callsAgainWithinMs;
  #timeoutMs;
  #http = createServer((_, response) => response.writeHead(426).end());
  #local = null;
  #isClosed = false;
  #peers = [];
  /** The latest outgoing connection to each address, and when it was opened. */
  #links = new Map();
  #sockets = new Set();
  #counts = {
    messagesSent: 0,
    messagesReceived: 0,
    bytesSent: 0,
    bytesReceived: 0,
    droppedUnknownPeer: 0,
    droppedQueueFull: 0,
    droppedDisconnected: 0,
    badFrames: 0,
    refusedHandshakes: 0,
  };

  /**
   * @param {string} address - `ws://HOST:PORT`. Port 0 chooses a free port.
   * @param {{ timeoutMs?: number }} [options] - How long a peer may take to answer a handshake or a ping.
   */
  constructor(address, { timeoutMs = TIMEOUT_MS } = {}) {
    const mistake = this.addressMistake(address);
    if (mistake !== null) throw new TransportFailed(mistake, { reason: 'wrong-options' });
    this.address = address;
    this.#timeoutMs = timeoutMs;
    this.callsAgainWithinMs = 2 * timeoutMs + RECONNECT_MS;
  }

  addressMistake(address) {
    const isValid = /^ws:\/\/[^/#?]+$/.test(address) && URL.canParse(address);
    return isValid ? null : `expected ws://HOST:PORT, found ${JSON.stringify(address)}`;
  }

  async open(local) {
    if (this.#local !== null || this.#isClosed)
      throw new TransportFailed('a transport can be opened only once', { reason: 'already-opened' });
    this.#local = local;
    const { hostname, port } = new URL(this.address);
    this.#http.listen(Number(port || 80), hostname.replace(/[[\]]/g, ''));
    await once(this.#http, 'listening').catch((cause) => {
      throw new TransportFailed(`cannot listen at ${this.address}: ${cause.message}`, { cause });
    });
    this.address = `ws://${hostname}:${this.#http.address().port}`;
    // Any web page may open a WebSocket to a private address, but its browser then sends an origin.
    const verifyClient = ({ origin }) => origin === undefined;
    const server = new WebSocketServer({
      server: this.#http,
      maxPayload: this.messageBytesMax,
      verifyClient,
    });
    server.on('connection', (socket, { socket: { remoteAddress } }) => {
      this.#supervise(socket);
      socket.on('message', (bytes) => this.#receive(socket, remoteAddress, bytes));
    });
  }

  /** There is no handshake to update, because every envelope names its sender and its cluster. */
  setIdentity() {}

  setPeers(peers) {
    this.#peers = [...peers];
    for (const [address, { socket }] of this.#links) {
      if (peers.some((peer) => peer.address === address)) continue;
      socket.terminate();
      this.#links.delete(address);
    }
    for (const peer of peers) this.#socketTo(peer);
  }

  /** Raft repeats what is lost, so a message that cannot be sent now is dropped. */
  send(envelope) {
    const peer = this.#find(envelope.to);
    const socket = peer && this.#socketTo(peer);
    if (peer === undefined) this.#counts.droppedUnknownPeer += 1;
    else if (socket?.readyState !== WebSocket.OPEN) this.#counts.droppedDisconnected += 1;
    else if (socket.bufferedAmount > QUEUED_BYTES_MAX) this.#counts.droppedQueueFull += 1;
    else this.#write(socket, peer, envelope);
  }

  stats() {
    const queuedBytes = [...this.#sockets].reduce((sum, socket) => sum + socket.bufferedAmount, 0);
    return { ...this.#counts, queuedBytes };
  }

  async close() {
    this.#isClosed = true;
    const closed = new Promise((resolve) => this.#http.close(resolve));
    this.#http.closeAllConnections();
    for (const socket of this.#sockets) socket.terminate();
    await closed;
  }

  #find({ id, incarnation }) {
    const named = this.#peers.filter((peer) => peer.id === id);
    if (incarnation === null) return named[0];
    return (
      named.find((peer) => peer.incarnation === incarnation) ??
      named.find((peer) => peer.incarnation === null)
    );
  }

  #socketTo({ id, address }) {
    const link = this.#links.get(address);
    if (link && (this.#sockets.has(link.socket) || performance.now() < link.openedAt + RECONNECT_MS))
      return link.socket;
    if (!this.#http.listening || this.addressMistake(address) !== null) return null;
    const socket = new WebSocket(address, { handshakeTimeout: this.#timeoutMs });
    this.#links.set(address, { socket, openedAt: performance.now() });
    this.#supervise(socket);
    socket.once('open', () => {
      this.#observe({ kind: 'connected', peer: id });
      socket.once('close', (code) =>
        this.#observe({ kind: 'disconnected', peer: id, reason: `code ${code}` }),
      );
    });
    return socket;
  }

  /** Ends a connection whose peer has vanished, which TCP alone takes many minutes to notice. */
  #supervise(socket) {
    let hasAnswered = true;
    const timer = setInterval(() => {
      if (socket.readyState !== WebSocket.OPEN) return;
      if (hasAnswered) socket.ping();
      else socket.terminate();
      hasAnswered = false;
    }, this.#timeoutMs);
    this.#sockets.add(socket);
    socket.on('pong', () => {
      hasAnswered = true;
    });
    socket.on('error', () => socket.terminate());
    socket.once('close', () => {
      clearInterval(timer);
      this.#sockets.delete(socket);
    });
  }

  #write(socket, { id, address }, envelope) {
    try {
      const bytes = encodeEnvelope(envelope);
      socket.send(bytes);
      this.#counts.messagesSent += 1;
      this.#counts.bytesSent += bytes.length;
    } catch (error) {
      this.#reportBadFrame(id, address, `not sent: ${error.message}`);
    }
  }

  #receive(socket, address, bytes) {
    try {
      const envelope = decodeEnvelope(bytes);
      if (this.#isClosed || envelope.to.id !== this.#local.identity.id) return;
      this.#counts.messagesReceived += 1;
      this.#counts.bytesReceived += bytes.length;
      this.#local.receive(envelope);
    } catch (error) {
      this.#reportBadFrame(null, address, error.message);
      socket.terminate();
    }
  }

  #reportBadFrame(peer, address, reason) {
    this.#counts.badFrames += 1;
    this.#observe({ kind: 'bad-frame', peer, address, reason });
  }

  #observe(event) {
    if (!this.#isClosed) this.#local.observe(event);
  }
}
