/** Returns the parent of a directory, which must be synced to make the directory's name durable. */
export function parentOf(directory: string): string {
  const slash = directory.replace(/\/+$/, '').lastIndexOf('/');
  return slash === -1 ? '.' : slash === 0 ? '/' : directory.slice(0, slash);
}
