import { Closed } from '../common/errors.ts';
import { isStartupRequest, NoticeSender } from '../node/membership/notices.ts';
import { bindClockToAsyncContext } from '../node/runtime/context-bound-clock.ts';
import type { Clock } from '../platform/clock.ts';
import type { GroupId, NodeId } from '../raft/identity.ts';
import type { Envelope, HostWord } from '../raft/message.ts';
import { REGISTRY } from '../storage/log-records.ts';
import type { LocalEndpoint, Transport, TransportEvent, TransportIdentity } from '../transport/contract.ts';
import { TransportFailed } from '../transport/errors.ts';
import type { ElectionTimeouts, NewCallers } from '../transport/node-hooks.ts';
import { ClosedGroups } from './closed-groups.ts';
import { GroupAnnouncer } from './group-announcer.ts';
import { GroupClients } from './group-clients.ts';
import { HostNotices, isNotice } from './host-notices.ts';
import type { ClientListener, HostOwner } from './host-owner.ts';
import { QuiescenceCoordinator } from './quiescence-coordinator.ts';
import { SharedPeers } from './shared-peers.ts';

/**
 * One network endpoint for the replicas of several groups. Each incoming message is routed to the group that
 * it names. A peer is connected only once, however many groups it shares with this process, and handshakes
 * use the storage's identity.
 */
export class SharedEndpoint {
  readonly announcer: GroupAnnouncer;
  readonly hostNotices: HostNotices;
  readonly #transport: Transport;
  readonly #listener: ClientListener;
  readonly #hasNewAddress: boolean;
  readonly #clock: Clock;
  readonly #groups = new Map<GroupId, LocalEndpoint & ElectionTimeouts>();
  readonly #peers = new SharedPeers();
  readonly #quiescence: QuiescenceCoordinator;
  readonly #notices: NoticeSender;
  readonly #closedGroups: ClosedGroups;
  #identity: TransportIdentity | null = null;
  #openedAt = 0;
  #acceptsGroups = true;
  #isClosed = false;

  constructor(id: NodeId, transport: Transport, clock: Clock, owner?: HostOwner) {
    const sendNotice = (to: NodeId, body: Uint8Array): void =>
      this.#sendHeartbeat(to, { kind: 'HostWord', sequence: 0, body });
    this.hostNotices = new HostNotices(sendNotice);
    this.#closedGroups = new ClosedGroups(this.hostNotices, clock, (peer, closed) =>
      this.#groups.get(closed)?.peerLost?.(peer),
    );
    this.announcer = new GroupAnnouncer(id, bindClockToAsyncContext(clock), {
      send: sendNotice,
      peersChanged: () => this.#updatePeers(),
      deliver: (envelope) => this.#groups.get(envelope.group)?.receive(envelope),
    });
    this.#transport = transport;
    this.#listener = owner?.clients ?? transport;
    this.#hasNewAddress = owner?.hasNewAddress ?? false;
    this.#clock = clock;
    this.#notices = new NoticeSender(clock, {
      send: (envelope) => transport.send(envelope),
      requestersChanged: () => this.#updatePeers(),
    });
    // Each tick sets the timer for the next. Without the binding, they would all keep alive the async context
    // of the call that opened the first group.
    this.#quiescence = new QuiescenceCoordinator(bindClockToAsyncContext(clock), (to, heartbeat) =>
      this.#sendHeartbeat(to, heartbeat),
    );
  }

  /** @throws TransportFailed */
  async open(identity: TransportIdentity, observe: (event: TransportEvent) => void): Promise<void> {
    this.#identity = identity;
    const local: LocalEndpoint & ElectionTimeouts = {
      identity,
      mayServeLater: (group) => !this.#groups.has(group),
      observe: (event) => {
        observe(event);
        if (event.kind === 'connected')
          this.#quiescence.onConnected(event.peer, this.#peers.groupsOf(event.peer));
        for (const group of this.#groupsConcernedBy(event)) this.#groups.get(group)?.observe(event);
      },
      receive: (envelope) => this.#receive(envelope),
      peerLost: (peer) => {
        for (const group of this.#peers.groupsOf(peer)) this.#groups.get(group)?.peerLost?.(peer);
      },
      electionTimeoutMinMs: (peer) =>
        this.#peers
          .groupsOf(peer)
          .reduce((ms, group) => Math.max(ms, this.#groups.get(group)?.electionTimeoutMinMs?.(peer) ?? 0), 0),
    };
    await this.#transport.open(local);
    this.#openedAt = this.#clock.now();
  }

  setIdentity(identity: TransportIdentity): void {
    this.#identity = identity;
    this.#transport.setIdentity(identity);
  }

  /** Makes every later attempt to open a group's transport fail with `Closed`. */
  refuseNewGroups(): void {
    this.#acceptsGroups = false;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#quiescence.stop();
    this.announcer.stop();
    this.#notices.stop();
    await this.#transport.close();
  }

  /**
   * Returns the transport for one group's replica, as a view of the shared endpoint. Like any transport, it
   * can be opened only once. The endpoint refers to the group only while the view is open.
   *
   * @param onClosed - Called when the open view is closed.
   */
  forGroup(group: GroupId, onClosed: () => void): Transport & NewCallers {
    const shared: Transport & NewCallers = this.#transport;
    const clients = new GroupClients();
    let state: 'new' | 'open' | 'closed' = 'new';
    const callsAgainWithinMs = (): number | undefined =>
      this.#hasNewAddress ? 0 : shared.callsAgainWithinMs;
    const waitMs = (): number =>
      Math.max(0, this.#openedAt + (callsAgainWithinMs() ?? 0) - this.#clock.now());
    // While this thread is blocked, a peer's connection waits to be accepted. If any peer can call, a group
    // therefore assumes that one did when the endpoint opened, and listens for two election timeouts of its own.
    const lastCallMsAgo = (): number | undefined =>
      shared.lastCallMsAgo === Number.POSITIVE_INFINITY && callsAgainWithinMs() !== 0
        ? this.#clock.now() - this.#openedAt
        : shared.lastCallMsAgo;
    return {
      get address() {
        return shared.address;
      },
      get listensEverywhere() {
        return shared.listensEverywhere;
      },
      get messageBytesMax() {
        return shared.messageBytesMax;
      },
      // The optional `callers` method, which lists connected peers, is omitted on purpose. Connections are
      // shared by all groups, so a connection does not show that the peer knows this group; only a message
      // does.
      get callsAgainWithinMs() {
        return waitMs();
      },
      get lastCallMsAgo() {
        return lastCallMsAgo();
      },
      ...(shared.addressMistake === undefined ? {} : { addressMistake: shared.addressMistake.bind(shared) }),
      ...(shared.foundBy === undefined ? {} : { foundBy: shared.foundBy.bind(shared) }),
      ...(this.#listener.serveClients === undefined
        ? {}
        : { serveClients: (_group, accept) => clients.serve(accept) }),
      open: async (local) => {
        if (state !== 'new')
          throw new TransportFailed('this transport was already opened; create a new one for every open', {
            reason: 'already-opened',
          });
        if (!this.#acceptsGroups) throw new Closed();
        state = 'open';
        this.#groups.set(group, local);
        if (local.resting !== undefined) this.#quiescence.watch(group, local.resting);
        const accept = clients.acceptor();
        if (accept !== null) this.#listener.serveClients?.(group, accept);
      },
      // Ignore a group's identity changes. The endpoint is shared by all groups, so its handshakes use the
      // identity of the host's storage.
      setIdentity: () => {},
      setPeers: (peers) => {
        if (state === 'open' && this.#peers.set(group, peers)) this.#updatePeers();
      },
      send: (envelope) => shared.send(envelope),
      whyUnreachable: (id) => shared.whyUnreachable?.(id) ?? null,
      stats: () => shared.stats(),
      close: async () => {
        const wasOpen = state === 'open';
        state = 'closed';
        if (!wasOpen) return;
        onClosed();
        this.#groups.delete(group);
        this.#quiescence.unwatch(group);
        this.announcer.forget(group);
        this.#listener.stopServingClients?.(group);
        clients.close();
        const others = this.#peers.idsOf(group).filter((id) => id !== this.#identity?.id);
        this.#closedGroups.add(group, others);
        if (this.#peers.set(group, [])) this.#releasePeers();
      },
    };
  }

  /**
   * Sends a host-to-host heartbeat, which replaces the heartbeats of idle groups. It is addressed to a
   * reserved group name that no replica can have, so a standalone node ignores it.
   */
  #sendHeartbeat(to: NodeId, message: HostWord): void {
    if (this.#identity === null) return;
    const { clusterId, id, incarnation, boot } = this.#identity;
    const from = { id, incarnation, boot };
    this.#transport.send({ clusterId, group: REGISTRY, from, to: { id: to, incarnation: null }, message });
  }

  #receive(envelope: Envelope): void {
    const { from, message } = envelope;
    if (message.kind === 'HostWord' && isNotice(message.body)) {
      this.announcer.receive(from, message.body);
      this.hostNotices.receive(from, message.body);
    } else if (message.kind === 'HostWord') this.#quiescence.onHeartbeat(from, message);
    const { group } = envelope;
    const local = this.#groups.get(group);
    if (local !== undefined) local.receive(envelope);
    else if (this.#identity !== null && isStartupRequest(message)) {
      const { id, incarnation, boot } = this.#identity;
      const sender = { self: { id, incarnation, boot }, group, clusterId: null };
      this.#notices.answer(envelope, sender, { reason: 'group-not-open', ids: [] });
    }
  }

  /**
   * Returns the groups whose nodes emit a transport event. An event about a peer concerns the groups that list
   * that peer. Any other problem, such as a refused stranger, may concern every group.
   */
  #groupsConcernedBy(event: TransportEvent): GroupId[] {
    // The client asked for a group that is closed or serves no clients, which does not concern the others.
    if (event.kind === 'refused' && event.reason === 'not-served') return [];
    const groups = 'peer' in event && event.peer !== null ? this.#peers.groupsOf(event.peer) : [];
    const isRoutine = event.kind === 'connected' || event.kind === 'disconnected';
    return groups.length > 0 || isRoutine ? groups : [...this.#groups.keys()];
  }

  /**
   * Takes the peers that only a closed group listed out of the transport. A transport drops the messages that it has
   * queued for such a peer, so the notice of the closing gets the rest of this turn to leave.
   */
  #releasePeers(): void {
    this.#closedGroups.flush();
    this.#clock.endOfTurn(() => {
      if (!this.#isClosed) this.#updatePeers();
    });
  }

  #updatePeers(): void {
    const peers = this.#peers.all();
    peers.push(...this.#notices.requestersBesides(peers));
    // An initial address may be outdated, so it must not compete with any other.
    const others = this.announcer.peers.filter((peer) => !peers.some(({ id }) => id === peer.id));
    this.#transport.setPeers([...peers, ...others]);
  }
}
