// Validation and snapshots for both state machines.
import { CommandRefused } from 'kontiki';

/** @param reason - Becomes the `details` of the error. */
export function refuse(reason: string, message: string): never {
  throw new CommandRefused(message, reason);
}

export const isName = (value: unknown): boolean =>
  typeof value === 'string' && value.length > 0 && value.length <= 128;

export const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) > 0;

export const toJson = (state: unknown): Uint8Array[] => [Buffer.from(JSON.stringify(state))];

export async function fromJson<State>(chunks: AsyncIterable<Uint8Array>): Promise<State> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(chunk);
  return JSON.parse(Buffer.concat(parts).toString());
}
