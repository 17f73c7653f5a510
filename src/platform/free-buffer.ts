import { MessageChannel, type MessagePort } from 'node:worker_threads';

/**
 * Frees the memory of `bytes` now, by detaching its buffer. V8 counts a buffer towards a major GC until it is
 * freed, even if it is no longer reachable (docs/decisions/0021).
 *
 * The caller must hold the only view of these bytes. Does nothing if they are only a part of their buffer.
 */
export function freeBuffer(bytes: Uint8Array): void {
  const buffer = bytes.buffer as ArrayBuffer & { transfer?(length: number): ArrayBuffer };
  if (bytes.length !== buffer.byteLength) return;
  try {
    if (buffer.transfer !== undefined) buffer.transfer(0);
    else discardingPort().postMessage(null, [buffer]);
  } catch {
    // The runtime does not allow this buffer to be detached, so the garbage collector frees it.
  }
}

/** Node 20 lacks `ArrayBuffer.prototype.transfer`. There, a closed port frees what is transferred to it. */
function discardingPort(): MessagePort {
  if (closedPort === null) {
    closedPort = new MessageChannel().port1;
    closedPort.close();
  }
  return closedPort;
}

let closedPort: MessagePort | null = null;
