import type { Message, RepairAnswer } from '../../raft/message.ts';

/**
 * A kind of message that is identified by its topic. A replica ignores a topic that it does not know, so a release can
 * add one.
 *
 * A new wire code would make a member of the previous release close the connection, and a user's transport may be unable
 * to encode it. An extension message therefore travels as a `RepairAnswer` to a request of boot 0, which no replica
 * has. The payload of its one entry is:
 *
 *     length of the topic 1, the topic in ASCII, then the body to the end
 */
export interface ExtensionMessage {
  /** 1 to 255 ASCII characters. */
  readonly topic: string;
  /** A new topic packs its body with `HeaderWriter` and reads it with `HeaderReader`, as `feature-report.ts` does. */
  readonly body: Uint8Array;
}

/** The boot number in the request id of a repair message that has nothing to do with repair. */
const NO_BOOT = 0;

export function wrapExtension({ topic, body }: ExtensionMessage): RepairAnswer {
  const payload = new Uint8Array(1 + topic.length + body.length);
  payload[0] = topic.length;
  payload.set(Buffer.from(topic, 'latin1'), 1);
  payload.set(body, 1 + topic.length);
  return {
    kind: 'RepairAnswer',
    requestId: { boot: NO_BOOT, sequence: 0 },
    held: true,
    entries: [{ kind: 'command', index: 1, term: 1, payload }],
  };
}

/** Returns the extension message that `message` carries, or null if it carries none. */
export function extensionIn(message: Message): ExtensionMessage | null {
  if (message.kind !== 'RepairAnswer' || !message.held || message.requestId.boot !== NO_BOOT) return null;
  const [entry] = message.entries;
  if (entry?.kind !== 'command') return null;
  const { payload } = entry;
  const bodyStart = 1 + (payload[0] ?? 0);
  if (bodyStart > payload.length) return null;
  return { topic: String.fromCharCode(...payload.subarray(1, bodyStart)), body: payload.subarray(bodyStart) };
}
