import type { Envelope } from '../raft/message.ts';
import { MalformedFrame } from './errors.ts';
import type { HeaderReader } from './header-reader.ts';
import { HeaderWriter, type WrittenValues } from './header-writer.ts';

/** Who says something to whom: the values that every envelope's header begins with, behind the wire version. */
export type Route = Omit<Envelope, 'message'>;

/** Told in the handshake and written in every envelope. Any change of the format is another version. */
export const protocolVersion = 2;

/** The wire version included. */
export const routeValues = 8;

/**
 * A replica says thousands of things a second to the same few others, and to check and write their names costs more than the rest of a
 * small message. So the last routes of each sender are kept for as long as it is.
 *
 * @throws MalformedFrame when the route breaks a rule of the format.
 */
export function writtenRoute(route: Route): WrittenValues {
  const known = routesOf.get(route.from);
  if (known !== undefined) for (const one of known) if (isSame(one.route, route)) return one.written;
  const written = write(route);
  const { clusterId, group, from, to } = route;
  // Copies, so that nobody can change what the bytes stand for.
  const kept = { route: { clusterId, group, from: { ...from }, to: { ...to } }, written };
  routesOf.set(from, [...(known ?? []).slice(1 - ROUTES_MAX), kept]);
  return written;
}

/** @throws MalformedFrame */
export function readRoute(reader: HeaderReader): Route {
  const version = reader.integer('wire version');
  if (version !== protocolVersion) {
    throw new MalformedFrame(`wire version ${version}; this side speaks ${protocolVersion}`);
  }
  const group = reader.name('group');
  const clusterId = reader.hexIdOrNull('clusterId');
  const from = {
    id: reader.name('from.id'),
    incarnation: reader.hexId('from.incarnation'),
    boot: reader.integer('from.boot', 1),
  };
  const to = { id: reader.name('to.id'), incarnation: reader.hexIdOrNull('to.incarnation') };
  return { clusterId, group, from, to };
}

function write({ clusterId, group, from, to }: Route): WrittenValues {
  return new HeaderWriter()
    .integer('wire version', protocolVersion)
    .name('group', group)
    .hexIdOrNull('clusterId', clusterId)
    .name('from.id', from.id)
    .hexId('from.incarnation', from.incarnation)
    .integer('from.boot', from.boot, 1)
    .name('to.id', to.id)
    .hexIdOrNull('to.incarnation', to.incarnation)
    .written();
}

function isSame(one: Route, other: Route): boolean {
  return (
    one.to.id === other.to.id &&
    one.to.incarnation === other.to.incarnation &&
    one.group === other.group &&
    one.clusterId === other.clusterId &&
    one.from.id === other.from.id &&
    one.from.incarnation === other.from.incarnation &&
    one.from.boot === other.from.boot
  );
}

const routesOf = new WeakMap<
  Route['from'],
  readonly { readonly route: Route; readonly written: WrittenValues }[]
>();

/** Of one sender; more peers than that are served the slow way. */
const ROUTES_MAX = 16;
