/** Returns the parent of a directory, which must be synced to make the directory's name durable. */
export function parentOf(directory: string): string {
  const cut = directory.replace(/\/+$/, '').lastIndexOf('/');
  return cut === -1 ? '.' : cut === 0 ? '/' : directory.slice(0, cut);
}
