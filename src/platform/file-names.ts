/** The differences between file names that a file system ignores. */
export interface NameFolding {
  /** True for the default file systems of macOS and Windows. */
  readonly ignoresCase: boolean;
  /** True for FAT and for some network shares. */
  readonly ignoresTrailingDots: boolean;
}

/** Returns a key that is equal for ASCII names of the same file. By default, on any file system. */
export function foldName(
  name: string,
  { ignoresCase, ignoresTrailingDots }: NameFolding = { ignoresCase: true, ignoresTrailingDots: true },
): string {
  const kept = ignoresTrailingDots ? name.replace(/\.+$/, '') : name;
  return ignoresCase ? kept.toLowerCase() : kept;
}

const DEVICE_NAME = /^(?:con|prn|aux|nul|(?:com|lpt)[1-9¹²³]) *(?:\.|$)/i;

/**
 * Returns why this system cannot use the name for a file or directory, or null if it can. Node could create
 * such a name on Windows, but other programs would take it for a device or for another name.
 */
export function fileNameProblem(name: string, system: NodeJS.Platform = process.platform): string | null {
  if (system !== 'win32' || name === '.' || name === '..') return null;
  if (DEVICE_NAME.test(name)) return 'Windows reserves this name for a device';
  return /[. ]$/.test(name) ? 'a name cannot end in a dot or a space on Windows' : null;
}
