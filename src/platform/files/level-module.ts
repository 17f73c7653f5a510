import type { Level } from 'level';

let loading: Promise<typeof Level> | null = null;

/**
 * Loads LevelDB's native binary, once. No module may import `level` statically: loading fails on a platform
 * without a prebuilt binary, and in a bundle, which does not contain the binary.
 */
export function loadLevel(): Promise<typeof Level> {
  // Some bundlers offer the exports of a CommonJS module only as its default export.
  loading ??= import('level').then(
    (loaded) => loaded.Level ?? (loaded as unknown as { default: typeof loaded }).default.Level,
  );
  return loading;
}
