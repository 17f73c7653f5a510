import { ok } from 'node:assert/strict';
import { nodeClock } from '../../platform/system/node-clock.ts';
import { sleep } from '../../platform/timer.ts';
import { type Incarnation, type NodeId, sameMember } from '../../raft/identity.ts';
import type { Envelope, Message } from '../../raft/message.ts';
import type { Peer, Transport, TransportEvent, TransportIdentity } from '../contract.ts';
import { query } from './messages.ts';

/**
 * Creates transport endpoints that can reach each other, for the transport conformance suite. Each test uses
 * a new fixture.
 */
export interface ConformanceFixture {
  /**
   * Returns a new, unopened endpoint. If `at` is given, the endpoint must use that address, which an earlier
   * endpoint reported.
   */
  endpoint(at?: string): Transport;
  /**
   * Advances pending work, for a transport that must be driven (a simulated one, for example). If omitted,
   * the suite waits in real time.
   */
  settle?(): Promise<void>;
}

/** Registers one conformance case, which runs with its own endpoints. */
export type TestCase = (title: string, body: (world: World) => Promise<void>) => void;

/** The transports that one test of the transport conformance suite opens and connects. */
export class World {
  readonly fixture: ConformanceFixture;
  readonly #replicas: Replica[] = [];

  constructor(fixture: ConformanceFixture) {
    this.fixture = fixture;
  }

  async open(
    id: NodeId,
    { at, incarnation }: { readonly at?: string; readonly incarnation?: Incarnation } = {},
  ): Promise<Replica> {
    const transport = this.fixture.endpoint(at);
    const replica = new Replica(identityOf(id, incarnation), transport);
    this.#replicas.push(replica);
    await transport.open({
      identity: replica.identity,
      receive: (envelope) => replica.received.push(envelope),
      observe: (event) => replica.events.push(event),
    });
    return replica;
  }

  /** Opens two replicas that are connected to each other and have empty `received` lists. */
  async openPair(): Promise<[Replica, Replica]> {
    const a = await this.open('a');
    const b = await this.open('b');
    a.setPeers([b]);
    b.setPeers([a]);
    await this.reach(a, b);
    await this.reach(b, a);
    return [a, b];
  }

  /**
   * Sends test messages (probes) from `from` to `to` until one arrives, since a transport may drop messages.
   * Then waits for the probes still in flight, and clears `to.received`. `recipient` overrides the id and
   * incarnation that the probes are addressed to.
   */
  async reach(from: Replica, to: Replica, recipient: Envelope['to'] = to): Promise<void> {
    const arrived = (kind: Message['kind']): boolean =>
      to.received.some((envelope) => sameMember(envelope.from, from) && envelope.message.kind === kind);
    await this.until(() => {
      from.transport.send(from.envelope(recipient, query));
      return arrived('BootstrapQuery');
    }, `${from.id} to reach ${to.id}`);
    from.transport.send(
      from.envelope(recipient, { kind: 'BootstrapAnswer', empty: true, otherMembers: null }),
    );
    await this.until(() => arrived('BootstrapAnswer'), `the last probe of ${from.id} to arrive at ${to.id}`);
    to.received = [];
  }

  async until(condition: () => boolean, description: string): Promise<void> {
    const deadline = clock.now() + WAIT_MAX_MS;
    while (!condition()) {
      ok(clock.now() < deadline, `waited ${WAIT_MAX_MS} ms for ${description}`);
      if (this.fixture.settle) await this.fixture.settle();
      else await sleep(clock, 1);
    }
  }

  async close(): Promise<void> {
    for (const replica of this.#replicas) await replica.close();
  }
}

export class Replica implements Peer {
  readonly identity: TransportIdentity;
  readonly transport: Transport;
  received: Envelope[] = [];
  readonly events: TransportEvent[] = [];

  constructor(identity: TransportIdentity, transport: Transport) {
    this.identity = identity;
    this.transport = transport;
  }

  get id(): NodeId {
    return this.identity.id;
  }

  get incarnation(): Incarnation {
    return this.identity.incarnation;
  }

  get address(): string {
    return this.transport.address;
  }

  setPeers(peers: readonly Peer[]): void {
    this.transport.setPeers(peers.map(({ id, incarnation, address }) => ({ id, incarnation, address })));
  }

  envelope({ id, incarnation }: Envelope['to'], message: Message): Envelope {
    const { clusterId, boot } = this.identity;
    return {
      clusterId,
      group: 'default',
      from: { id: this.id, incarnation: this.incarnation, boot },
      to: { id, incarnation },
      message,
    };
  }

  async close(): Promise<void> {
    await this.transport.close();
  }
}

export function identityOf(id: NodeId, incarnation: Incarnation = '00000000000000aa'): TransportIdentity {
  return { id, incarnation, boot: 1, clusterId: 'c0c0c0c0c0c0c0c0' };
}

export function endOfTurn(): Promise<void> {
  return new Promise((resolve) => clock.endOfTurn(resolve));
}

const clock = nodeClock();
export const WAIT_MAX_MS = 10_000;
