import { rmSync } from 'node:fs';
import { mkdir, mkdtemp, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { Guardian } from '../../lab/worlds/world/processes/guardian.ts';

const signals = { SIGINT: 130, SIGTERM: 143 } as const;

/**
 * Runs `body` with a new directory under `scratch`. The directory is removed when `body` resolves or rejects,
 * and also if this process is killed.
 *
 * @throws Error if the disk has less than `bytesFree` bytes free. This is checked before anything is written.
 */
export async function inScratchDirectory<T>(
  { scratch, name, bytesFree }: { scratch: string; name: string; bytesFree: number },
  body: (directory: string) => Promise<T>,
): Promise<T> {
  await mkdir(scratch, { recursive: true });
  await requireFreeSpace(scratch, bytesFree);
  const directory = await mkdtemp(join(scratch, `${name}-`));
  const remove = (): void => rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  const onSignal = (signal: keyof typeof signals): void => {
    remove();
    process.exit(signals[signal]);
  };
  const guardian = new Guardian(directory);
  for (const signal of Object.keys(signals)) process.once(signal, onSignal);
  try {
    return await body(directory);
  } finally {
    for (const signal of Object.keys(signals)) process.off(signal, onSignal);
    remove();
    guardian.dismiss();
  }
}

async function requireFreeSpace(directory: string, bytes: number): Promise<void> {
  const { bavail, bsize } = await statfs(directory);
  if (bavail * bsize >= bytes) return;
  const gigabytes = (count: number): string => (count / 1e9).toFixed(1);
  throw new Error(
    `${directory} has ${gigabytes(bavail * bsize)} GB free, but ${gigabytes(bytes)} GB are needed`,
  );
}
