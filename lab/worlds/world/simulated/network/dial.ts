import { dialTiming } from '../../../../../src/client/options.ts';
import type { Clock, TimerHandle } from '../../../../../src/platform/clock.ts';
import type { NamedCaller } from '../../../../../src/platform/grants.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import { type ConnectResult, connectPair } from '../../../../../src/transport/channels/channel-pair.ts';
import type {
  ClientChannel,
  ClientHello,
  Dial,
  DialledChannel,
  DialledReplica,
  DialOwner,
} from '../../../../../src/transport/client-channel.ts';
import { type Activity, KeepAlive } from '../../../../../src/transport/tcp/liveness/keep-alive.ts';
import { SilenceWatch } from '../../../../../src/transport/tcp/liveness/silence-watch.ts';
import type { SimulatedProcess } from '../engine/process.ts';
import type { SimulatedRandom } from '../engine/random.ts';
import type { Endpoint, SimulatedNetwork } from './network.ts';
import { SimulatedStream } from './stream.ts';

/** An external client (one that is not a cluster member) on a simulated network. */
export interface DiallingClient {
  readonly network: SimulatedNetwork;
  readonly process: SimulatedProcess;
  readonly clock: Clock;
  /**
   * The machine whose network links the client uses, so that a partition that cuts off the machine cuts off
   * the client too.
   */
  readonly sharesLinksOf: NodeId;
  readonly random: SimulatedRandom;
  /**
   * The probability, per thousand, that a connection breaks just before a message reaches the client. An
   * integer from 0 to 1000.
   */
  readonly breaksPerMille: number;
  /** The name and the grants that the client's credential would prove to a replica. Default: the client has all rights. */
  readonly caller?: NamedCaller | undefined;
}

/**
 * Creates the function with which a client opens connections (`Dial`) to replicas on the simulated network.
 * It takes the place of the client's default TCP implementation.
 */
export function simulatedDial(client: DiallingClient): Dial {
  const use = { sends: 0 };
  return (to, hello, owner) => new SimulatedConnection(client, use, { to, hello, owner });
}

interface Call {
  readonly to: DialledReplica;
  readonly hello: ClientHello;
  readonly owner: DialOwner;
}

class SimulatedConnection implements DialledChannel {
  readonly #client: DiallingClient;
  readonly #call: Call;
  readonly #up: SimulatedStream;
  readonly #down: SimulatedStream;
  readonly #channel: ClientChannel;
  readonly #keepAlive: KeepAlive;
  readonly #silence: SilenceWatch;
  readonly #timer: TimerHandle;
  /**
   * The replica's server that this client connection reached. Null until the client's first data arrives at
   * the address, and undefined if no server was listening there.
   */
  #server: Endpoint['server'] | null = null;

  constructor(client: DiallingClient, use: Activity, call: Call) {
    this.#client = client;
    this.#call = call;
    const { network, process, clock, sharesLinksOf } = client;
    const { address } = call.to;
    // The replica may begin to listen while the connection is on its way, and the faults of its machine must then apply.
    const machine = network.endpoint(address)?.machine ?? address.replace(/:\d+$/, '');
    const { name } = process;
    this.#up = new SimulatedStream(network, { from: sharesLinksOf, to: machine }, `${name} -> ${machine}`);
    this.#down = new SimulatedStream(network, { from: machine, to: sharesLinksOf }, `${machine} -> ${name}`);
    this.#keepAlive = new KeepAlive(
      {
        queuedBytes: 0,
        flushedBytes: 0,
        write: (frame) => this.#sendKeepAlive(frame),
        destroy: (reason) => this.close(reason),
      },
      { clock, keepAliveMs: dialTiming.keepAliveMs },
      use,
    );
    this.#silence = new SilenceWatch(clock, {
      ping: () => this.#sendKeepAlive(NOTHING),
      onChange: (isSilent) => call.owner.silent?.(isSilent),
    });
    this.#keepAlive.onPing = () => this.#silence.noteSent(0);
    const { handshakeTimeoutMs } = dialTiming;
    this.#timer = clock.setTimer(handshakeTimeoutMs, () =>
      this.close(`no answer within ${handshakeTimeoutMs} ms`),
    );
    this.#channel = connectPair(
      this.#watched(call.owner),
      {
        toReplica: (deliver, message = NOTHING) => this.#up.send(message, () => this.#atReplica(deliver)),
        toClient: (deliver, message = NOTHING) => this.#down.send(message, () => this.#atClient(deliver)),
      },
      () => this.#reach(),
    );
  }

  get queuedBytes(): number {
    return this.#channel.queuedBytes;
  }

  send(message: Uint8Array): void {
    this.#keepAlive.noteSent();
    this.#silence.noteSent(message.length);
    this.#channel.send(message);
  }

  expectNews(): void {
    this.#keepAlive.noteSent();
  }

  close(reason: string): void {
    this.#channel.close(reason);
  }

  #watched(owner: DialOwner): DialOwner {
    const { clock, random, breaksPerMille } = this.#client;
    return {
      opened: (welcome) => {
        clock.clearTimer(this.#timer);
        this.#keepAlive.start();
        owner.opened(welcome);
      },
      receive: (message) => {
        this.#noteReceived();
        if (random.chance(breaksPerMille)) this.close('the connection broke');
        else owner.receive(message);
      },
      absent: () => owner.absent?.(),
      closed: (reason) => {
        clock.clearTimer(this.#timer);
        this.#keepAlive.stop();
        this.#silence.stop();
        owner.closed(reason);
      },
    };
  }

  #noteReceived(): void {
    this.#keepAlive.noteReceived();
    this.#silence.noteReceived();
  }

  #sendKeepAlive(frame: Uint8Array): void {
    const onReply = (): void => this.#atClient(() => this.#noteReceived());
    this.#up.send(frame, () => this.#atReplica(() => this.#down.send(frame, onReply)));
  }

  /**
   * Runs `deliver` in the replica's process when data from the client arrives. The first arrival binds the
   * connection to the server, if any, that is listening at the dialled address.
   */
  #atReplica(deliver: () => void): void {
    if (this.#server === null) {
      const endpoint = this.#client.network.endpoint(this.#call.to.address);
      this.#server = endpoint?.listening === true ? endpoint.server : undefined;
    }
    // If no process is listening at the address, handle the client's data immediately instead of queueing it
    // in a process, because the operating system itself refuses the connection.
    if (this.#server === undefined) deliver();
    else this.#server.process.deliver(`${this.#server.process.name} receive`, 'input', deliver);
  }

  #atClient(deliver: () => void): void {
    const { process } = this.#client;
    process.deliver(`${process.name} receive`, 'input', deliver);
  }

  #reach(): ConnectResult {
    const { id, address } = this.#call.to;
    const server = this.#server;
    if (!server) return `no replica is listening at ${address}`;
    const reached = server.reachedBy(this.#call.hello.group);
    if (typeof reached === 'string') return reached;
    if (id !== '' && reached.welcome.id !== id)
      return `expected ${id} at this address, but ${reached.welcome.id} answered`;
    // The operating system closes a dead process's connections, unless the machine has lost power.
    server.process.onKill((power) => {
      const end = (): void => this.#atClient(() => this.close(`the process at ${address} exited`));
      if (!power) this.#down.send(NOTHING, end);
    });
    const { caller } = this.#client;
    if (caller === undefined) return reached;
    return { ...reached, accept: (channel) => reached.accept(Object.assign(channel, { caller })) };
  }
}

const NOTHING = new Uint8Array(0);
