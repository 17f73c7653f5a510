import type { Socket } from 'node:net';
import { backoffMs } from '../../platform/backoff.ts';
import type { Clock } from '../../platform/clock.ts';
import { codeOf } from '../../platform/thrown-value.ts';
import type { Timer } from '../../platform/timer.ts';
import type { NodeId } from '../../raft/identity.ts';
import type { Address } from '../address.ts';
import { isolate, Multiplexer, type SharedChannel } from '../channels/client-multiplexer.ts';
import {
  type ChannelRecord,
  encodeRecords,
  recordFrameBytesMax,
  recordKinds,
} from '../channels/client-records.ts';
import type { ClientHello, ClientRefusal, DialledChannel, DialOwner } from '../client-channel.ts';
import { decodeClientAnswer, encodeChannelHello, encodeClientHello } from '../client-handshake.ts';
import { newCounters } from '../counters.ts';
import { MalformedFrame } from '../errors.ts';
import { defaultFrameBytesMax, encodeFrame } from '../frame.ts';
import { keepAliveFrame } from './context.ts';
import { FramedSocket } from './framed-socket.ts';
import { ioTimer } from './liveness/io-timer.ts';
import { type Activity, KeepAlive, Receipts } from './liveness/keep-alive.ts';
import { SilenceProbe } from './liveness/silence-probe.ts';
import { REDIAL_MS, SilenceWatch } from './liveness/silence-watch.ts';
import { type Net, openSocket } from './open-socket.ts';
import { CertificateRefused, isPlaintextPeer, type TlsLinks } from './tls/tls.ts';
import type { LoadedTls } from './tls/tls-options.ts';

export interface TcpDialSettings {
  readonly clock: Clock;
  /** Null if connections are not encrypted. */
  readonly tls: TlsLinks | null;
  readonly handshakeTimeoutMs: number;
  readonly keepAliveMs: number;
  /** Default: `node:net`. Dials with the same clock share connections, so they must have the same `net`. */
  readonly net?: Net;
}

/** The replica to connect to, and how. */
export interface DialTarget {
  readonly id: NodeId;
  readonly address: Address;
  readonly settings: TcpDialSettings;
  /** The TLS options to connect with. Undefined if connections are not encrypted. */
  readonly credentials: LoadedTls | undefined;
  readonly activity: Activity;
  /** The `timeoutsInARow` of the client's previous connection to this address. */
  readonly timeoutsInARow: number;
}

/** A client's connection to a replica, which carries the channels of many groups. It closes with its last channel. */
export class DialledConnection {
  /**
   * How many handshakes have timed out on an established TCP connection, counting this connection and those
   * before it. Zero unless this connection has timed out.
   */
  timeoutsInARow = 0;
  /** The id of the replica. If the dialler accepts any replica, it is empty until the replica has answered. */
  id: NodeId;
  #isWelcomed = false;
  readonly #socket: FramedSocket;
  readonly #clock: Clock;
  readonly #keepAlive: KeepAlive;
  readonly #silence: SilenceWatch;
  readonly #timer: Timer;
  readonly #dialledAt: number;
  #handshakeMs = 0;
  #probe: SilenceProbe | null = null;
  /** The owners of the open channels. */
  readonly #owners = new Map<SharedChannel, DialOwner>();
  readonly #receipts: Receipts;
  #lastId = 0;
  readonly #multiplexer = new Multiplexer({
    side: 'client',
    isCongested: () => !this.#isWelcomed || this.#socket.isCongested,
    write: (frame) => this.#write(frame),
    onRecord: (record) => this.#onRecord(record),
    onChannelClosed: (channel) => this.#onChannelClosed(channel),
  });

  /** @param onClosed - Called when the connection ends, before the owners of its channels are notified. */
  constructor(target: DialTarget, onClosed: () => void) {
    const { id, address, settings, credentials, activity, timeoutsInARow } = target;
    const { clock, handshakeTimeoutMs } = settings;
    this.id = id;
    this.#clock = clock;
    this.#timer = ioTimer(clock);
    this.#dialledAt = clock.now();
    const sendHello = (): void => this.#socket.write(encodeFrame(encodeClientHello()));
    const { socket, explain } = openSocket(address, id, settings, sendHello, credentials);
    // Before the socket connects, a system that lacks this option would fail the connection, as Wine 8 does.
    socket.once('connect', () => socket.setKeepAlive(true, KEEP_ALIVE_AFTER_MS));
    socket.once('error', (error) => {
      if (error instanceof CertificateRefused) this.#onRefused(error.refusal);
      else if (!this.#isWelcomed && isPlaintextPeer(error)) this.#onRefused('not-trusted');
      else if (codeOf(error) === 'ECONNREFUSED') for (const owner of this.#owners.values()) owner.absent?.();
    });
    this.#socket = new FramedSocket(socket, newCounters(), {
      onFrame: (body) => this.#onFrame(body),
      onBytes: () => this.#onBytes(),
      onWritable: () => this.#multiplexer.flush(),
      onMalformed: (reason) => this.#socket.destroy(`the server is not a kontiki replica: ${reason}`),
      onClosed: (reason) => {
        this.#timer.stop();
        this.#keepAlive.stop();
        this.#silence.stop();
        this.#probe?.stop();
        onClosed();
        this.#multiplexer.end(explain(reason));
      },
    });
    this.#receipts = new Receipts(settings, () => this.#socket.write(progressFrame));
    this.#keepAlive = new KeepAlive(this.#socket, settings, activity);
    this.#silence = new SilenceWatch(clock, {
      ping: () => this.#socket.write(keepAliveFrame),
      onChange: (isSilent) => {
        if (!isSilent) this.#probe?.dismiss();
        else if (this.#isWelcomed) {
          this.#probe?.stop();
          this.#probe = this.#startProbe(target);
        }
        for (const owner of this.#owners.values()) isolate(() => owner.silent?.(isSilent));
      },
    });
    this.#keepAlive.onPing = () => this.#silence.noteSent(0);
    // Node accepts one connection per event-loop turn, so at a busy replica a reconnect storm can wait in the
    // kernel's queue for longer than the timeout. If every client then gave up and queued again, the replica would
    // accept only abandoned connections for ever. So each timeout doubles the wait for an established connection.
    const establishedMs = backoffMs(
      { fromMs: handshakeTimeoutMs, toMs: TIMEOUT_FACTOR_MAX * handshakeTimeoutMs },
      timeoutsInARow,
    );
    const giveUp = (afterMs: number): void => {
      this.timeoutsInARow = timeoutsInARow + (socket.connecting ? 0 : 1);
      this.#socket.destroy(`no response within ${afterMs} ms`);
    };
    this.#timer.start(handshakeTimeoutMs, () => {
      if (socket.connecting || timeoutsInARow === 0) giveUp(handshakeTimeoutMs);
      else this.#timer.start(establishedMs - handshakeTimeoutMs, () => giveUp(establishedMs));
    });
  }

  get hasRoom(): boolean {
    return !this.#multiplexer.isFull && this.#lastId < CHANNEL_ID_MAX;
  }

  open(hello: ClientHello, owner: DialOwner): DialledChannel {
    const payload = encodeChannelHello(hello);
    this.#lastId += 1;
    const channel = this.#multiplexer.add(this.#lastId, owner);
    this.#owners.set(channel, owner);
    channel.enqueue(recordKinds.open, payload);
    return channel;
  }

  /** Any received byte shows that the replica is alive, even if its reply to a ping is behind a large frame. */
  #onBytes(): void {
    this.#keepAlive.noteReceived();
    this.#silence.noteReceived();
    if (this.#isWelcomed) this.#receipts.onBytes();
  }

  #write(frame: Uint8Array): void {
    this.#silence.noteSent(frame.length);
    this.#socket.write(frame);
  }

  #startProbe({ address, settings, credentials }: DialTarget): SilenceProbe {
    return new SilenceProbe(this.#clock, {
      wasIdle: this.#silence.wasIdle,
      redialMs: REDIAL_MS + this.#handshakeMs,
      handshakeTimeoutMs: settings.handshakeTimeoutMs,
      open: (greets): Socket => {
        const greet = (): void => void (greets && socket.write(encodeFrame(encodeClientHello())));
        const via = greets ? settings : { ...settings, tls: null };
        const { socket } = openSocket(address, this.id, via, greet, credentials);
        return socket;
      },
      onDead: () =>
        this.#socket.destroy('it has stopped answering, although a new connection reaches the replica'),
    });
  }

  #onFrame(body: Uint8Array): void {
    if (this.#isWelcomed) {
      this.#multiplexer.receive(body);
      return;
    }
    const answer = decodeClientAnswer(body);
    if ('refused' in answer) {
      if (answer.refusal !== null) this.#onRefused(answer.refusal);
      this.#socket.destroy(answer.refused);
    } else if (this.id !== '' && answer.id !== this.id) {
      this.#onRefused('other-receiver');
      this.#socket.destroy(`expected ${this.id} at this address, but ${answer.id} answered`);
    } else {
      this.id = answer.id;
      this.#isWelcomed = true;
      this.#handshakeMs = Math.ceil(this.#clock.now() - this.#dialledAt);
      this.#timer.stop();
      this.#keepAlive.start();
      this.#socket.acceptBodiesUpTo(recordFrameBytesMax);
      this.#multiplexer.flush();
    }
  }

  #onRefused(refusal: ClientRefusal): void {
    for (const owner of this.#owners.values()) owner.refused?.(refusal);
  }

  #onRecord({ kind, channel: id, payload }: ChannelRecord): void {
    if (kind !== recordKinds.answer) throw new MalformedFrame(`unexpected record of kind ${kind}`);
    const answer = decodeClientAnswer(payload);
    const channel = this.#multiplexer.channel(id);
    if (channel === undefined) return;
    if ('refused' in answer) {
      if (answer.refusal !== null) this.#owners.get(channel)?.refused?.(answer.refusal);
      this.#owners.get(channel)?.absent?.();
      isolate(() => this.#multiplexer.drop(channel, answer.refused));
    } else {
      channel.receiveBytesMax = Math.max(answer.messageBytesMax, defaultFrameBytesMax);
      isolate(() => this.#owners.get(channel)?.opened(answer));
    }
  }

  #onChannelClosed(channel: SharedChannel): void {
    this.#owners.delete(channel);
    if (this.#owners.size > 0) return;
    this.#multiplexer.flush();
    this.#silence.stop();
    const reason = 'the last channel was closed';
    if (this.#isWelcomed) this.#socket.destroySoon(reason, this.#clock);
    else this.#socket.destroy(reason);
  }
}

const progressFrame = encodeRecords([{ kind: recordKinds.progress, channel: 0, payload: new Uint8Array(0) }]);
const TIMEOUT_FACTOR_MAX = 8;
const CHANNEL_ID_MAX = 2 ** 32 - 1;
/**
 * The idle time before TCP keep-alive probes start, so that a NAT or firewall does not drop an unused
 * connection.
 */
const KEEP_ALIVE_AFTER_MS = 60_000;
