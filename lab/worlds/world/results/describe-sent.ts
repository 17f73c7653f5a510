import { extensionIn } from '../../../../src/node/negotiation/extension-message.ts';
import { printable } from '../../../../src/platform/printable.ts';
import { describeMessage } from '../../../../src/raft/describe.ts';
import type { Message } from '../../../../src/raft/message.ts';

/** Describes a message between members. An extension message shows its topic in place of the `RepairAnswer` that carries it. */
export function describeSent(message: Message): string {
  const extension = extensionIn(message);
  return extension === null
    ? describeMessage(message)
    : `${printable(extension.topic)} bytes=${extension.body.length}`;
}
