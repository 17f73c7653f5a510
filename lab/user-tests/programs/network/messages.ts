import { isUtf8 } from 'node:buffer';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { formatCounted } from '../../../../src/tooling/quantities.ts';

/** One write to a connection between two programs. */
export interface Message {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly atMs: number;
  /** The start of the content, without the headers of HTTP and the frame of a WebSocket. */
  readonly text: string;
  /** Equal for messages that play the same part, such as `POST /votes`, or null for a later part of an HTTP message. */
  readonly shape: string | null;
  /** Whether the shape alone tells that part. */
  readonly isHttp: boolean;
  /** The time at which the other program read the last byte, or null if it has not. */
  readAtMs: number | null;
}

const TEXT_BYTES_MAX = 120;
const HEAD_BYTES_MAX = 4096;
const REQUEST = /^([A-Z]+) (\S+) HTTP\/1\.[01]\r\n/;
const RESPONSE = /^HTTP\/1\.[01] (\d+)/;
/** The field by which most protocols of JSON name the kind of a message. */
const KIND = /"(?:type|kind|op|cmd|command|method|action|event)":"([a-z_.-]{1,30})"/i;

/** The two directions of one connection. It recognizes HTTP and WebSocket, so that a failure can show their content. */
export class Conversation {
  #protocol: 'http' | 'websocket' | 'other' | undefined;
  #requestShape = '';
  /** For the end that has accepted and for the one that has dialled, the messages that the other end has yet to read. */
  readonly #unread: [Unread, Unread] = [new Unread(), new Unread()];

  onWritten(isByDialler: boolean, bytes: Buffer, about: Pick<Message, 'from' | 'to' | 'atMs'>): Message {
    const head = bytes.toString('latin1', 0, HEAD_BYTES_MAX);
    this.#protocol ??= REQUEST.test(head) ? 'http' : 'other';
    const isHttp = this.#protocol === 'http';
    const text = isHttp ? '' : textOf(this.#protocol === 'websocket' ? payloadOf(bytes) : bytes);
    const content = isHttp ? this.#readHttp(bytes, head) : { text, shape: kindIn(text).trim() };
    const message = { ...about, ...content, isHttp, readAtMs: null };
    this.#unread[isByDialler ? 1 : 0].add(message, bytes.length);
    return message;
  }

  onRead(isFromDialler: boolean, byteCount: number, atMs: number): void {
    this.#unread[isFromDialler ? 1 : 0].take(byteCount, atMs);
  }

  #readHttp(bytes: Buffer, head: string): Pick<Message, 'text' | 'shape'> {
    const [, method, path = ''] = REQUEST.exec(head) ?? [];
    const [, status] = RESPONSE.exec(head) ?? [];
    if (method === undefined && status === undefined) return { text: textOf(bytes), shape: null };
    const end = head.indexOf('\r\n\r\n');
    const content = end < 0 ? '' : textOf(bytes.subarray(end + 4));
    const body = /^transfer-encoding: chunked/im.test(head)
      ? content.replace(/^[\da-f]+\s*|\s*\r\n0$/g, '')
      : content;
    if (status === '101') this.#protocol = /^upgrade: websocket/im.test(head) ? 'websocket' : 'other';
    if (method === undefined)
      return { text: `${status} ${body}`.trim(), shape: `${status} to ${this.#requestShape}` };
    // A short segment, or one with a digit, is probably a key.
    this.#requestShape = `${method} ${/^(\/api|\/v\d+)*\/[a-z_-]{2,}(?=[/?]|$)/i.exec(path)?.[0] ?? '/'}${kindIn(body)}`;
    return { text: `${method} ${path.slice(0, TEXT_BYTES_MAX)} ${body}`.trim(), shape: this.#requestShape };
  }
}

class Unread {
  readonly #messages: { readonly message: Message; readonly endsAt: number }[] = [];
  #written = 0;
  #read = 0;
  #next = 0;

  add(message: Message, byteCount: number): void {
    this.#written += byteCount;
    this.#messages.push({ message, endsAt: this.#written });
  }

  take(byteCount: number, atMs: number): void {
    this.#read += byteCount;
    for (
      let one = this.#messages[this.#next];
      one && one.endsAt <= this.#read;
      one = this.#messages[++this.#next]
    )
      one.message.readAtMs = atMs;
  }
}

function kindIn(text: string): string {
  const kind = KIND.exec(text)?.[1];
  return kind === undefined ? '' : ` ${kind}`;
}

function textOf(bytes: Buffer): string {
  const start = bytes.subarray(0, TEXT_BYTES_MAX);
  const isCut = start.length < bytes.length;
  // The cut can fall inside a character.
  const isText = [0, 1, 2, 3].some((less) => isUtf8(start.subarray(0, start.length - (isCut ? less : 0))));
  const text = start.toString().trim();
  if (!isText || /[^\P{Cc}\r\n\t]/u.test(text)) return `(${formatCounted(bytes.length, 'byte')})`;
  return isCut ? `${text}…` : text;
}

/** Returns the payload of a WebSocket frame (RFC 6455, section 5.2), of which only the start is unmasked. */
function payloadOf(frame: Buffer): Buffer {
  const second = frame[1] ?? 0;
  const maskAt = 2 + ({ 126: 2, 127: 8 }[second & 127] ?? 0);
  if (second < 128) return frame.subarray(maskAt);
  const payload = Buffer.from(frame.subarray(maskAt + 4));
  for (let at = 0; at < Math.min(payload.length, TEXT_BYTES_MAX); at += 1)
    payload[at] = (payload[at] as number) ^ (frame[maskAt + (at % 4)] as number);
  return payload;
}
