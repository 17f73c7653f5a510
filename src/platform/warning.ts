import { printableBlock } from './printable.ts';

/** Emits a process warning whose message may quote a user's text. Node.js prints the message to stderr as it is. */
export function emitWarning(message: string, code?: string): void {
  process.emitWarning(printableBlock(message), { type: 'KontikiWarning', ...(code && { code }) });
}
