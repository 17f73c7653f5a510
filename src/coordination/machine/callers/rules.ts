import { eventCodec } from '../../../common/codec/command-codec.ts';
import type { EncodedEvent } from '../../../common/subscriptions/credit.ts';
import type { KeyRange } from '../../../common/subscriptions/subscription.ts';
import {
  type CallerRules,
  type KeyedEvent,
  NotAllowed,
  requireGrant,
} from '../../../node/base/caller-rules.ts';
import type { NamedCaller } from '../../../platform/grants.ts';
import { successor } from '../../key-order.ts';
import {
  AS_CALLER,
  type CoordinationCommand,
  type CoordinationQuery,
  KEY_STREAM,
  type KeyEvent,
  LOCK_STREAM,
  type LockEvent,
  type Step,
} from '../../protocol.ts';
import type { State } from '../state.ts';
import { concernsLeases } from './leases.ts';
import { type Rights, rightsOf } from './rights.ts';

const events = eventCodec();

/** Checks the keys and locks that a named caller uses. */
export function coordinationRules(state: () => State, caller: NamedCaller): CallerRules {
  const rights = rightsOf(caller);
  const isOwn = (lease: number): boolean => state().leases.get(lease)?.owner === caller.name;
  // An operator takes a lock from a stuck holder by inspecting and revoking the holder's lease.
  const operates = ([kind]: readonly unknown[]): boolean =>
    rights.isAdmin && (kind === 'lease' || kind === 'revoke');
  return {
    command(given) {
      const command = listIn(given) as CoordinationCommand;
      checkCommand(rights, command);
      return concernsLeases(command) && !operates(command) ? [AS_CALLER, caller.name, ...command] : command;
    },
    query(given) {
      const query = listIn(given) as CoordinationQuery;
      checkQuery(rights, query);
      const isOfLease = query[0] === 'lease' || query[0] === 'grants';
      return isOfLease && !operates(query) ? [AS_CALLER, caller.name, ...query] : query;
    },
    subscription: (stream, keys) => checkSubscription(rights, stream, keys),
    event: (stream, event) =>
      stream === KEY_STREAM ? readableChanges(rights, event) : ownGrants(rights, event, isOwn),
  };
}

function listIn(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  throw new NotAllowed('may make only the calls of kontiki/coordination in this group');
}

function checkCommand(rights: Rights, command: CoordinationCommand): void {
  const { read, write, lock } = rights;
  switch (command[0]) {
    case 'put':
      write.require(command[1]);
      break;
    case 'puts': {
      requireAny(rights);
      const fields = listIn(command[1]);
      for (let at = 0; at < fields.length; at += 3) write.require(fields[at]);
      break;
    }
    case 'transaction':
      requireAny(rights);
      for (const [target, name] of command[1]) (target === 'lock' ? lock : read).require(name);
      for (const step of [...command[2], ...command[3]]) checkStep(rights, step);
      break;
    case 'acquire':
      lock.require(command[4]);
      break;
    case 'request':
      lock.require(command[6]);
      break;
    case 'proclaim':
      lock.require(command[1]);
      break;
    case 'grant':
    case 'renew':
    case 'revoke':
    case 'release':
    case 'remaining':
      requireLeases(rights);
      break;
    case 'configure':
    case 'jump':
      requireGrant(rights.isAdmin, 'admin', '*');
      break;
    default:
      refuseUnknown(command);
  }
}

function checkStep({ read, write }: Rights, step: Step): void {
  if (step[0] === 'put') write.require(step[1]);
  else (step[0] === 'get' ? read : write).requireRange(step[1], step[2]);
}

function checkQuery(rights: Rights, query: CoordinationQuery): void {
  const { read, observe } = rights;
  switch (query[0]) {
    case 'get':
      read.require(query[1]);
      break;
    case 'range':
      read.requireRange(query[1], query[2]);
      break;
    case 'lock':
    case 'leader':
      observe.require(query[1]);
      break;
    case 'locks':
      observe.requireRange(query[1], query[2]);
      break;
    case 'lease':
    case 'grants':
      requireLeases(rights);
      break;
    case 'owned':
      requireGrant(rights.isAdmin, 'admin', '*');
      break;
    case 'status':
      requireGrant(rights.isMonitor, 'admin', 'status');
      break;
    // The readiness of every client instance asks for the revision.
    case 'revision':
      break;
    default:
      refuseUnknown(query);
  }
}

/** A subscriber of locks follows one lease or one election. `ownGrants` hides the leases of others. */
function checkSubscription(rights: Rights, stream: string, keys: KeyRange | null): void {
  const { from = '', to = null } = keys ?? {};
  if (stream === KEY_STREAM) rights.read.requireRange(from, to);
  else if (stream !== LOCK_STREAM || to !== successor(from))
    throw new NotAllowed('may not follow this stream');
  else if (from.startsWith('e')) rights.observe.require(from.slice(1));
  else requireLeases(rights);
}

/** One event has all changes of a transaction, also those of keys that the subscriber has not asked for. */
function readableChanges({ read }: Rights, event: KeyedEvent): EncodedEvent {
  if (event.keys.every(read.has)) return event;
  const [jumpedTo, ...fields] = events.decode(event.bytes) as KeyEvent;
  const visible: unknown[] = [jumpedTo];
  for (let at = 0; at < fields.length;) {
    const change = fields.slice(at, at + (fields[at + 1] === null ? DELETION_FIELDS : ROW_FIELDS));
    if (read.has(change[0])) visible.push(...change);
    at += change.length;
  }
  return { sequence: event.sequence, bytes: events.encode(visible) };
}

const [DELETION_FIELDS, ROW_FIELDS] = [2, 6];

/** One event has all grants of a lock, and the value of its leader. */
function ownGrants({ observe }: Rights, event: KeyedEvent, isOwn: (lease: number) => boolean): EncodedEvent {
  const [grants, leader] = events.decode(event.bytes) as LockEvent;
  const seesLeader = event.keys.some((topic) => topic.startsWith('e') && observe.has(topic.slice(1)));
  const visible: LockEvent = [grants.filter(([lease]) => isOwn(lease)), seesLeader ? leader : null];
  return { sequence: event.sequence, bytes: events.encode(visible) };
}

/** A call without any key must not be a way to fill the log. */
function requireAny({ read, lock }: Rights): void {
  requireGrant(!read.isEmpty || !lock.isEmpty, 'write', 'KEY');
}

function requireLeases({ write, lock }: Rights): void {
  requireGrant(!write.isEmpty || !lock.isEmpty, 'lock', 'NAME');
}

/** The type makes the compiler ask for a rule for each new kind of call. */
function refuseUnknown(_call: never): never {
  throw new NotAllowed('may make only the calls of kontiki/coordination in this group');
}
