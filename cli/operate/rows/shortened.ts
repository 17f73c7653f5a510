const CHARACTERS_MAX = 100;

/** Returns the beginning of a name or value from a file, which can have megabytes. */
export function shortened(text: string): string {
  return text.length > CHARACTERS_MAX ? `${text.slice(0, CHARACTERS_MAX)}...` : text;
}
