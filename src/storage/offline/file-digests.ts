import { sha256 } from '../../platform/bytes/digest.ts';
import { bytesOf } from './backup-file.ts';
import { treeOf } from './folder-tree.ts';
import type { ReadingOptions } from './stopped-directory.ts';

export interface FileDigest {
  readonly file: string;
  readonly bytes: number;
  /** The SHA-256 digest of the file, in lower-case hex. */
  readonly sha256: string;
}

/**
 * Top-level folders that hold no data. Closing the lock file would release the directory's lock, and only root
 * can read `lost+found`.
 */
const SKIPPED = /^(?:lock|lost\+found)$/;

/** Returns the digest of every file in a storage directory, under its path relative to that directory. */
export async function digestFiles(
  directory: string,
  { platform: { disk }, signal, onProgress }: ReadingOptions,
): Promise<FileDigest[]> {
  const digests: FileDigest[] = [];
  for (const path of (await treeOf(disk, directory, SKIPPED)).files) {
    const file = path.slice(1);
    const opened = await disk.open(`${directory}/${file}`, { readOnly: true });
    try {
      const all = await opened.size();
      const digest = sha256();
      let bytes = 0;
      for await (const chunk of bytesOf(opened, { from: 0, to: all, signal })) {
        digest.update(chunk);
        bytes += chunk.length;
        onProgress?.({ doing: `computing the digest of ${file}, bytes`, done: bytes, all });
      }
      digests.push({ file, bytes, sha256: digest.finish() });
    } finally {
      await opened.close();
    }
  }
  return digests;
}
