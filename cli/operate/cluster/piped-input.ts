import { addAbortSignal, type Readable } from 'node:stream';
import type { Clock } from '../../../src/platform/clock.ts';
import { formatCount } from '../../../src/tooling/quantities.ts';
import type { CliEnvironment } from '../../environment.ts';
import { decodeText } from '../../node-environment.ts';
import { InvalidInput } from './failures.ts';

export const STANDARD_INPUT = 'standard input';

export interface PipeLimits {
  readonly bytesMax: number;
  readonly signal: AbortSignal;
  /** Limits the wait for the first byte. Without it, the wait ends only with the input or the signal. */
  readonly silence?: { readonly clock: Clock; readonly msMax: number; readonly problem: string };
}

/**
 * Returns the text for which an argument `-` stands, or null if standard input is a terminal or has no data.
 *
 * @throws InvalidInput if the input is too large or stays silent. FileRefused if it is not text.
 */
export async function pipedText(env: CliEnvironment, limits: PipeLimits): Promise<string | null> {
  const stdin = env.openInput?.();
  if (stdin?.echo !== null) return null;
  const { bytesMax, signal, silence } = limits;
  const input = addAbortSignal(signal, stdin.input);
  const timer = silence?.clock.setTimer(silence.msMax, () =>
    input.destroy(new InvalidInput(silence.problem)),
  );
  const endSilence = (): void => {
    if (timer !== undefined) silence?.clock.clearTimer(timer);
  };
  const bytes = await readToEnd(input, bytesMax, endSilence).finally(endSilence);
  if (bytes.length > bytesMax)
    throw new InvalidInput(`${STANDARD_INPUT}: found more than the limit of ${formatCount(bytesMax)} bytes`);
  return bytes.length === 0 ? null : decodeText(bytes, STANDARD_INPUT);
}

/** Stops early once the input has passed `bytesMax`. */
export async function readToEnd(
  input: Readable,
  bytesMax: number,
  onData = (): void => {},
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let total = 0;
  for await (const chunk of input) {
    onData();
    chunks.push(chunk);
    total += chunk.length;
    if (total > bytesMax) break;
  }
  return Buffer.concat(chunks);
}
