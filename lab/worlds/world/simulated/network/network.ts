import type { GroupId, NodeId } from '../../../../../src/raft/identity.ts';
import type { Envelope } from '../../../../../src/raft/message.ts';
import type { ConnectResult } from '../../../../../src/transport/channels/channel-pair.ts';
import type { TransportIdentity } from '../../../../../src/transport/contract.ts';
import type { Lane } from '../../../../../src/transport/lane.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../../../src/transport/wire.ts';
import { Effects } from '../../../faults/effects.ts';
import type { Link } from '../../../faults/world.ts';
import type { SimulatedProcess } from '../engine/process.ts';
import { checkRange, type RangeUs, type SimulatedRandom } from '../engine/random.ts';
import type { Simulation } from '../engine/simulation.ts';

/**
 * Converts Raft messages (envelopes) to bytes and back. `decode` throws if the bytes are not a valid message.
 */
export interface EnvelopeCodec {
  encode(envelope: Envelope): Uint8Array;
  decode(bytes: Uint8Array): Envelope;
}

/** The behaviour of one direction of a link between two replicas. */
export interface LinkQuality {
  /**
   * The range of the link's delay. A delay is sampled separately for each message, so a wide range reorders
   * messages.
   */
  readonly latency: RangeUs;
  /** The loss probability per thousand. This and `duplicatePerMille` are integers from 0 to 1000. */
  readonly lossPerMille: number;
  readonly duplicatePerMille: number;
  /**
   * The bandwidth limit. Frames queue behind each other, and are dropped when the queue is full. Null or
   * undefined means no limit.
   */
  readonly bytesPerSecond?: number | null;
}

/** The source machine and destination address of a frame. */
export interface Route {
  /** The sending machine. */
  readonly from: NodeId;
  readonly address: string;
}

export interface NetworkStats {
  readonly sent: number;
  readonly delivered: number;
  readonly lost: number;
  readonly duplicated: number;
  /** Frames dropped because the link was partitioned when they were sent or while they were in flight. */
  readonly cut: number;
  /** Frames dropped because no live process was listening at the address. */
  readonly unanswered: number;
}

/** The receiver of the messages sent to one address. */
export interface Endpoint {
  /**
   * The name of the machine that this endpoint runs on. Faults refer to the machine by this name, whatever
   * its address.
   */
  readonly machine: NodeId;
  /** The identity of the replica that listens at this endpoint, or null if it has none yet. */
  readonly identity: TransportIdentity | null;
  /** False once the endpoint is closed or its process has died. */
  readonly listening: boolean;
  /** Whether this endpoint is trying to reach a peer with this id at this address. */
  isDialing(id: NodeId, address: string): boolean;
  arrive(frame: Uint8Array): void;
  /** Accepts connections from external clients. If omitted, the endpoint accepts none. */
  readonly server?: {
    readonly process: SimulatedProcess;
    reachedBy(group: GroupId): ConnectResult;
  };
}

/**
 * The simulated links between all replicas. Frames are bytes, so the receiver shares no memory with the
 * sender. Any string is a valid address. Faults apply to links between machines, and an address that has
 * never had a listener is treated as a machine of that name. Messages in flight outlive their sender, and go
 * to the process that is listening at the address when they arrive.
 */
export class SimulatedNetwork {
  readonly simulation: Simulation;
  readonly codec: EnvelopeCodec;
  readonly #random: SimulatedRandom;
  /** Decides the fate of background frames, so that they do not change that of any other frame. */
  readonly #backgroundRandom: SimulatedRandom;
  readonly #quality: LinkQuality;
  readonly #baselineOf: (link: Link) => LinkQuality;
  readonly #endpoints = new Map<string, Endpoint>();
  /** The state of each link, by sender and then by receiver. */
  readonly #links = new Map<NodeId, Map<NodeId, LinkState>>();
  readonly #stats = { sent: 0, delivered: 0, lost: 0, duplicated: 0, cut: 0, unanswered: 0 };
  readonly #backlogUsMax: number;
  /** When `dropDelayedFrames` was last called. */
  #droppedAtUs = Number.NEGATIVE_INFINITY;

  /** @throws RangeError if a link setting is out of range. */
  constructor(options: {
    readonly simulation: Simulation;
    readonly random: SimulatedRandom;
    /** The codec that converts Raft messages to bytes and back. Default: the production wire codec. */
    readonly codec?: EnvelopeCodec;
    readonly quality: LinkQuality;
    /**
     * The longest queue in front of a TCP segment on a degraded link. A segment that finds a longer one is lost, and is
     * retransmitted. Queued segments keep their pace after the fault, and hold up their streams. Default: no limit.
     */
    readonly backlogUsMax?: number;
    /** Returns the quality of a link without faults. Default: `quality`. */
    readonly baselineOf?: (link: Link) => LinkQuality;
  }) {
    this.#backlogUsMax = options.backlogUsMax ?? Number.POSITIVE_INFINITY;
    this.simulation = options.simulation;
    this.codec = options.codec ?? wireCodec;
    this.#random = options.random;
    this.#backgroundRandom = options.random.stream('background');
    this.#quality = checkQuality(options.quality);
    this.#baselineOf = options.baselineOf ?? (() => this.#quality);
  }

  /** Gives one link a latency of its own. Call it before any fault. */
  setLatency(link: Link, latency: RangeUs): void {
    const state = this.#link(link);
    state.baseline = state.quality = checkQuality({ ...this.#quality, latency });
  }

  /** Makes the frames of one link queue behind those of another. Faults still apply to each link alone. */
  shareBandwidth(link: Link, other: Link): void {
    this.#link(link).freeAtUs = this.#link(other).freeAtUs;
  }

  /**
   * Partitions these links until the returned function is called. Messages already in flight on them are
   * dropped too.
   */
  cut(links: readonly Link[]): () => void {
    const states = links.map((link) => this.#link(link));
    for (const state of states) state.cuts += 1;
    return once(() => {
      for (const state of states) state.cuts -= 1;
    });
  }

  /**
   * Alternately partitions and heals the links, for a random duration each time, until the returned function
   * is called.
   */
  flap(links: readonly Link[], turnUs: RangeUs): () => void {
    const states = links.map((link) => this.#link(link));
    for (const state of states) state.flaps += 1;
    let heal: (() => void) | null = null;
    let isOver = false;
    const turn = (): void => {
      if (isOver) return;
      if (heal === null) heal = this.cut(links);
      else {
        heal();
        heal = null;
      }
      this.simulation.schedule(this.#random.duration(turnUs), 'links flap', turn);
    };
    turn();
    return once(() => {
      isOver = true;
      heal?.();
      for (const state of states) state.flaps -= 1;
    });
  }

  /**
   * Overrides the given settings of these links until the returned function is called. Other settings are
   * unchanged. If overrides overlap, the latest wins.
   *
   * @throws RangeError if a link setting is out of range.
   */
  override(links: readonly Link[], quality: Partial<LinkQuality>): () => void {
    const change: Override = { quality };
    checkQuality({ ...this.#quality, ...quality });
    const states = links.map((link) => this.#link(link));
    const settle = (state: LinkState): void => {
      state.quality = Object.assign({}, state.baseline, ...state.overrides.map((one) => one.quality));
    };
    for (const state of states) {
      state.overrides.push(change);
      settle(state);
    }
    return once(() => {
      for (const state of states) {
        state.overrides = state.overrides.filter((other) => other !== change);
        settle(state);
      }
    });
  }

  /**
   * Counts the link as unhealthy until the returned function is called, because a TCP connection on it waits
   * for a retransmission timeout. That wait can outlast the fault that caused it.
   */
  noteStall(link: Link): () => void {
    const state = this.#link(link);
    state.stalls += 1;
    return once(() => {
      state.stalls -= 1;
    });
  }

  /** Whether any TCP connection waits for a retransmission timeout. */
  get hasStall(): boolean {
    return this.#links.values().some((from) => from.values().some(({ stalls }) => stalls > 0));
  }

  /** The time at which the last frame that waits on a bandwidth-limited link will have been sent. */
  get queuesEmptyAtUs(): number {
    const links = [...this.#links.values()].flatMap((from) => [...from.values()]);
    return Math.max(this.simulation.nowUs, ...links.flatMap(({ freeAtUs }) => Object.values(freeAtUs)));
  }

  /** Loses the frames that were sent over a degraded link and are still in flight. TCP streams lose nothing. */
  dropDelayedFrames(): void {
    this.#droppedAtUs = this.simulation.nowUs;
  }

  isCut(link: Link): boolean {
    const { cuts, effects } = this.#link(link);
    if (cuts > 0) effects.note('link-blocked');
    return cuts > 0;
  }

  effectsOn(link: Link): Effects {
    return this.#link(link).effects;
  }

  /** Whether a fault cuts or degrades the link. */
  hasFault(link: Link): boolean {
    const { cuts, flaps, overrides } = this.#link(link);
    return cuts > 0 || flaps > 0 || overrides.length > 0;
  }

  /** Whether the link delivers nearly all messages, within the given latency. */
  isHealthy(link: Link, latencyMaxUs: number): boolean {
    const { cuts, flaps, stalls, quality } = this.#link(link);
    const { latency, lossPerMille, bytesPerSecond = null } = quality;
    const isUnrestricted = cuts === 0 && flaps === 0 && stalls === 0 && bytesPerSecond === null;
    return isUnrestricted && lossPerMille <= LOSS_PER_MILLE_MAX && latency.toUs <= latencyMaxUs;
  }

  stats(): NetworkStats {
    return { ...this.#stats };
  }

  endpoint(address: string): Endpoint | undefined {
    return this.#endpoints.get(address);
  }

  /**
   * Returns the identity of the replica that would answer if machine `from` connected to `address`, or null
   * if none would. A connection needs the link to work in both directions. Faults apply to machines, so a
   * partitioned peer cannot be reached at any of its addresses.
   */
  identityAt({ from, address }: Route): TransportIdentity | null {
    const endpoint = this.#endpoints.get(address);
    return endpoint !== undefined && this.#connects(from, endpoint) ? endpoint.identity : null;
  }

  /**
   * Returns the identities of the replicas that are trying to connect to the replica with this id at this
   * address, and whose links to its machine allow that.
   */
  callersOf(id: NodeId, { from, address }: Route): TransportIdentity[] {
    const callers = [...this.#endpoints.values()].filter(
      (endpoint) => endpoint.isDialing(id, address) && this.#connects(from, endpoint),
    );
    return callers.flatMap(({ identity }) => identity ?? []);
  }

  /** Registers an endpoint at an address, replacing any previous one. */
  listen(address: string, endpoint: Endpoint): void {
    this.#endpoints.set(address, endpoint);
  }

  /** Sends one frame. The caller must not modify the bytes afterwards. */
  transmit({ from, address }: Route, frame: Uint8Array, lane: Lane = 'data', isBackground = false): void {
    const random = isBackground ? this.#backgroundRandom : this.#random;
    const state = this.#link({ from, to: this.#endpoints.get(address)?.machine ?? address });
    this.#stats.sent += 1;
    this.simulation.recordBytes(frame);
    const { lossPerMille, duplicatePerMille } = state.quality;
    const lost = random.chance(lossPerMille);
    const duplicated = random.chance(duplicatePerMille);
    noteEffects(state, lost, duplicated);
    if (state.cuts > 0) this.#stats.cut += 1;
    else if (lost) this.#stats.lost += 1;
    else {
      this.#scheduleDelivery(state, address, frame, lane, random);
      if (duplicated) {
        this.#stats.duplicated += 1;
        this.#scheduleDelivery(state, address, frame, lane, random);
      }
    }
  }

  /**
   * Samples the time that one segment of a simulated TCP stream takes to cross the link. Returns null if the
   * segment is lost.
   */
  transitUs(link: Link, bytes: number): number | null {
    const state = this.#link(link);
    const isLost = this.#random.chance(state.quality.lossPerMille);
    noteEffects(state, isLost, false);
    const latencyUs = this.#random.duration(state.quality.latency);
    const isThrottled = state.overrides.length > 0 && state.quality.bytesPerSecond != null;
    const overflows = isThrottled && state.freeAtUs.data - this.simulation.nowUs > this.#backlogUsMax;
    const leavesUs = isLost || overflows || state.cuts > 0 ? null : this.#queue(state, bytes, 'data');
    return leavesUs === null ? null : leavesUs + latencyUs;
  }

  /**
   * Queues a frame behind the earlier frames on a bandwidth-limited link, and returns the time until it has
   * been sent completely. Returns null if the queue is full.
   */
  #queue(state: LinkState, bytes: number, lane: Lane): number | null {
    const bytesPerSecond = state.quality.bytesPerSecond ?? null;
    if (bytesPerSecond === null) return 0;
    const { nowUs } = this.simulation;
    const waitsUs = Math.max(0, state.freeAtUs[lane] - nowUs);
    if (waitsUs > 0 && (waitsUs / 1_000_000) * bytesPerSecond + bytes > QUEUE_BYTES_MAX) return null;
    const leavesUs = waitsUs + Math.ceil((bytes * 1_000_000) / bytesPerSecond);
    state.freeAtUs[lane] = nowUs + leavesUs;
    return leavesUs;
  }

  #scheduleDelivery(
    state: LinkState,
    address: string,
    frame: Uint8Array,
    lane: Lane,
    random: SimulatedRandom,
  ): void {
    const latencyUs = random.duration(state.quality.latency);
    const leavesUs = this.#queue(state, frame.length, lane);
    if (leavesUs === null) {
      this.#stats.lost += 1;
      return;
    }
    const sentUnderFaultAtUs = state.overrides.length > 0 ? this.simulation.nowUs : Number.POSITIVE_INFINITY;
    this.simulation.schedule(leavesUs + latencyUs, state.label, () => {
      if (sentUnderFaultAtUs <= this.#droppedAtUs) {
        this.#stats.lost += 1;
        return;
      }
      if (state.cuts > 0) {
        state.effects.note('link-blocked');
        this.#stats.cut += 1;
        return;
      }
      const endpoint = this.#endpoints.get(address);
      if (endpoint?.listening !== true) {
        this.#stats.unanswered += 1;
        return;
      }
      this.#stats.delivered += 1;
      endpoint.arrive(frame);
    });
  }

  #connects(from: NodeId, { machine, listening }: Endpoint): boolean {
    return listening && !this.isCut({ from, to: machine }) && !this.isCut({ from: machine, to: from });
  }

  #link({ from, to }: Link): LinkState {
    const outgoing = this.#links.getOrInsertComputed(from, () => new Map());
    let state = outgoing.get(to);
    if (state === undefined) {
      const baseline = this.#baselineOf({ from, to });
      state = {
        label: `${from} -> ${to}`,
        effects: new Effects(),
        cuts: 0,
        flaps: 0,
        stalls: 0,
        overrides: [],
        baseline,
        quality: baseline,
        freeAtUs: { data: 0, urgent: 0 },
      };
      outgoing.set(to, state);
    }
    return state;
  }
}

/** Above this loss rate a link is unhealthy, and the cluster is not required to serve clients over it. */
const LOSS_PER_MILLE_MAX = 100;
/** The size limit of a link's send queue, equal to the TCP transport's `queueBytesMax`. */
const QUEUE_BYTES_MAX = 16 * 1024 * 1024;

export const wireCodec: EnvelopeCodec = { encode: encodeEnvelope, decode: decodeEnvelope };

interface LinkState {
  readonly effects: Effects;
  readonly label: string;
  /** The number of active partitions of this link. Each overlapping fault counts once. */
  cuts: number;
  /** The number of active faults that make this link flap (alternate between partitioned and healed). */
  flaps: number;
  /** The number of TCP connections that wait for a retransmission timeout on this link. */
  stalls: number;
  overrides: Override[];
  /** The quality without faults. */
  baseline: LinkQuality;
  quality: LinkQuality;
  /**
   * For each of the link's two connections (lanes), one for data and one for priority messages, the time at
   * which its last queued frame will have been sent.
   */
  freeAtUs: Record<Lane, number>;
}

interface Override {
  readonly quality: Partial<LinkQuality>;
}

function once(release: () => void): () => void {
  let released = false;
  return () => {
    if (released) return;
    released = true;
    release();
  };
}

function checkQuality(quality: LinkQuality): LinkQuality {
  checkRange(quality.latency, "a link's latency");
  for (const perMille of [quality.lossPerMille, quality.duplicatePerMille]) {
    if (!Number.isSafeInteger(perMille) || perMille < 0 || perMille > 1000) {
      throw new RangeError(
        `a link's probabilities must be integers from 0 to 1000 (per mille), got ${perMille}`,
      );
    }
  }
  return quality;
}

/** Records what the faults of a link do to one message. */
function noteEffects({ cuts, overrides, effects }: LinkState, isLost: boolean, isDuplicated: boolean): void {
  if (cuts > 0) effects.note('link-blocked');
  if (cuts > 0 || overrides.length === 0) return;
  effects.note('message-degraded');
  if (isLost) effects.note('message-lost');
  else if (isDuplicated) effects.note('message-duplicated');
}
