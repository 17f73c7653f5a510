import type { TimedMeta } from '../../index.ts';
import { contains, sortKey } from '../key-order.ts';
import {
  type Bounds,
  electionTopic,
  type Grant,
  type LeaderRow,
  LOCK_STREAM,
  type LockEvent,
  leaseTopic,
  type Queries,
  type QueueRow,
  type Stored,
} from '../protocol.ts';
import { sizeOf } from './checks.ts';
import { copyOf } from './item.ts';
import type { LeaseTable } from './lease-table.ts';

/** `token` is 0 while the request waits. `value` is null unless the request is a candidate in an election. */
export type RequestRow = readonly [
  lease: number,
  id: number,
  name: string,
  isShared: boolean,
  value: Stored | null,
  token: number,
];

interface Request {
  readonly lease: number;
  readonly id: number;
  readonly lock: Lock;
  readonly isShared: boolean;
  readonly value: Stored | null;
  token: number;
  previous: Request | null;
  next: Request | null;
}

/** The requests for one name, as a linked list in arrival order. Grants are FIFO, so the holders come first. */
interface Lock {
  readonly name: string;
  first: Request | null;
  firstWaiting: Request | null;
  last: Request | null;
}

/** The locks and elections. Every request belongs to a lease, and has an id that is unique within that lease. */
export class LockTable {
  lastToken = 0;
  /** The sequence of the last event in `LOCK_STREAM`. */
  sequence = 0;
  readonly #leases: LeaseTable;
  readonly #locks = new Map<string, Lock>();
  readonly #byLease = new Map<number, Map<number, Request>>();
  readonly #byToken = new Map<number, Request>();
  /** In arrival order. Loading them in this order rebuilds every queue, and every lease's map, as it was. */
  readonly #requests = new Set<Request>();

  constructor(leases: LeaseTable) {
    this.#leases = leases;
  }

  get size(): number {
    return this.#requests.size;
  }

  /** Returns the request's token, 0 if it waits, or undefined if it does not exist. */
  tokenOf(lease: number, id: number): number | undefined {
    return this.#byLease.get(lease)?.get(id)?.token;
  }

  isHeld(name: string, token: number): boolean {
    return this.#byToken.get(token)?.lock.name === name;
  }

  /** A shared request does not overtake a waiting exclusive one, which could otherwise starve. */
  isAvailable(name: string, isShared: boolean): boolean {
    const lock = this.#locks.get(name);
    return lock === undefined || (isShared && lock.firstWaiting === null && lock.first?.isShared === true);
  }

  /** Adds a request, and returns its token, or 0 if it has to wait. */
  add([lease, id, name, isShared, value]: RequestRow, meta: TimedMeta): number {
    const token = this.isAvailable(name, isShared) ? ++this.lastToken : 0;
    this.load([lease, id, name, isShared, value, token]);
    if (token !== 0 && value !== null) this.#emit(name, [], true, meta);
    return token;
  }

  release(lease: number, id: number, meta: TimedMeta): void {
    const request = this.#byLease.get(lease)?.get(id);
    if (request !== undefined) this.#releaseAll([request], meta);
  }

  releaseLease(lease: number, meta: TimedMeta): void {
    this.#releaseAll([...(this.#byLease.get(lease)?.values() ?? [])], meta);
  }

  /** Removes every request, without granting a lock in between. */
  clear(meta: TimedMeta): void {
    this.#releaseAll([...this.#requests], meta);
  }

  grantsOf(lease: number): Grant[] {
    const requests = [...(this.#byLease.get(lease)?.values() ?? [])];
    return requests.filter(({ token }) => token !== 0).map(({ id, token }) => [lease, id, token]);
  }

  queueOf(name: string): ReturnType<Queries['lock']> {
    const queue: [number, boolean, number][] = [];
    for (let request = this.#locks.get(name)?.first; request; request = request.next)
      queue.push([request.lease, request.isShared, request.token]);
    return queue;
  }

  /** Takes time in proportion to all locks, because the table does not keep their names in order. */
  page(bounds: Bounds, nameBytesMax: number): ReturnType<Queries['locks']> {
    const names = [...this.#locks.keys()].filter((name) => contains(bounds, name));
    const sorted = names.map((name) => [sortKey(name), name] as const).sort(([a], [b]) => (a < b ? -1 : 1));
    const page: [string, readonly QueueRow[]][] = [];
    let bytes = 0;
    for (const [, name] of sorted) {
      bytes += sizeOf(name);
      if (bytes > nameBytesMax) break;
      page.push([name, this.queueOf(name)]);
    }
    return [page, page.length < names.length];
  }

  leaderOf(name: string): LeaderRow | null {
    const holder = this.#locks.get(name)?.first;
    return holder && holder.value !== null ? [copyOf(holder.value), holder.token] : null;
  }

  rows(): RequestRow[] {
    return Array.from(this.#requests, (r) => [r.lease, r.id, r.lock.name, r.isShared, r.value, r.token]);
  }

  load([lease, id, name, isShared, value, token]: RequestRow): void {
    const lock = this.#locks.get(name) ?? { name, first: null, firstWaiting: null, last: null };
    const request: Request = { lease, id, lock, isShared, value, token, previous: lock.last, next: null };
    if (lock.last === null) lock.first = request;
    else lock.last.next = request;
    lock.last = request;
    if (token === 0) lock.firstWaiting ??= request;
    else this.#byToken.set(token, request);
    this.#locks.set(name, lock);
    this.#byLease.set(lease, (this.#byLease.get(lease) ?? new Map()).set(id, request));
    this.#requests.add(request);
  }

  /** Removes all the requests before it grants anything, so that none of them receives a lock from another. */
  #releaseAll(requests: readonly Request[], meta: TimedMeta): void {
    const lostLeader = new Map<Lock, boolean>();
    for (const request of requests) {
      this.#remove(request);
      const wasLeader = request.token !== 0 && request.value !== null;
      lostLeader.set(request.lock, wasLeader || lostLeader.get(request.lock) === true);
    }
    for (const [lock, hasLostLeader] of lostLeader) {
      const grants = this.#grantWaiting(lock, meta);
      const hasNewLeader = grants.length > 0 && lock.first?.value !== null;
      this.#emit(lock.name, grants, hasLostLeader || hasNewLeader, meta);
    }
  }

  #grantWaiting(lock: Lock, meta: TimedMeta): Grant[] {
    const grants: Grant[] = [];
    for (let request = lock.firstWaiting; request !== null; request = lock.firstWaiting) {
      if (request !== lock.first && !(request.isShared && lock.first?.isShared)) break;
      if (this.#leases.live(request.lease, meta) === undefined) this.#remove(request);
      else {
        request.token = ++this.lastToken;
        this.#byToken.set(request.token, request);
        lock.firstWaiting = request.next;
        grants.push([request.lease, request.id, request.token]);
      }
    }
    return grants;
  }

  #emit(name: string, grants: readonly Grant[], leaderChanged: boolean, meta: TimedMeta): void {
    const keys = grants.map(([lease]) => leaseTopic(lease));
    if (leaderChanged) keys.push(electionTopic(name));
    if (keys.length === 0) return;
    const event: LockEvent = [grants, this.leaderOf(name)];
    this.sequence = meta.emit(LOCK_STREAM, event, { keys });
  }

  #remove(request: Request): void {
    const { lock, previous, next } = request;
    if (previous === null) lock.first = next;
    else previous.next = next;
    if (next === null) lock.last = previous;
    else next.previous = previous;
    if (lock.firstWaiting === request) lock.firstWaiting = next;
    if (lock.first === null) this.#locks.delete(lock.name);
    const ofLease = this.#byLease.get(request.lease);
    if (ofLease?.delete(request.id) && ofLease.size === 0) this.#byLease.delete(request.lease);
    this.#byToken.delete(request.token);
    this.#requests.delete(request);
  }
}
