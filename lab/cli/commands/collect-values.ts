/** Collects the values of a command-line option that may be given more than once. */
export function collectValues(text: string, previous: readonly string[] = []): string[] {
  return [...previous, text];
}
