import type { NodeId, ReplicaId } from '../raft/identity.ts';

export type HostNotice = Readonly<Record<string, unknown>>;

/** Returns whether the body of a host heartbeat is a notice, and not a list of idle groups. */
export const isNotice = (body: Uint8Array): boolean => body[0] === '{'.charCodeAt(0);

/**
 * Messages between two hosts that concern no running replica. A notice travels as a host heartbeat whose body
 * is a JSON object. A host ignores the fields that it does not know.
 * Notices can be lost.
 */
export class HostNotices {
  readonly #send: (to: NodeId, body: Uint8Array) => void;
  readonly #listeners: ((from: ReplicaId, notice: HostNotice) => void)[] = [];

  constructor(send: (to: NodeId, body: Uint8Array) => void) {
    this.#send = send;
  }

  send(to: NodeId, notice: HostNotice): void {
    this.#send(to, Buffer.from(JSON.stringify(notice)));
  }

  /** The notice comes from a peer, so the listener must validate its fields. */
  listen(listener: (from: ReplicaId, notice: HostNotice) => void): void {
    this.#listeners.push(listener);
  }

  receive(from: ReplicaId, body: Uint8Array): void {
    const notice = this.#listeners.length === 0 ? null : parse(body);
    if (notice !== null) for (const listener of this.#listeners) listener(from, notice);
  }
}

function parse(body: Uint8Array): HostNotice | null {
  try {
    return JSON.parse(Buffer.from(body).toString());
  } catch {
    return null;
  }
}
