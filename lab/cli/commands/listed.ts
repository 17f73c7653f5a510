/** Collects the values of a command-line option that may be given more than once. */
export function listed(text: string, before: readonly string[] = []): string[] {
  return [...before, text];
}
