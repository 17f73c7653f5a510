// A request lists its values in the query string, as one parameter `v=NAME:INPUT` each. The input is JSON, or empty for undefined.
// A `v` without a colon belongs to the endpoint's own URL, as in `/values?v=2`. Counting it would give each store another's value.

export interface WantedValue {
  readonly name: string;
  readonly input: unknown;
}

/** `liveClient` has the same limits, and applies the second to the encoded text. nginx refuses a request line above 8 kB. */
const VALUES_MAX = 100;
const LENGTH_MAX = 6000;

/** Returns the values of a request, with null for each that has none of the `names`, or else the reason for which it is refused. */
export function wantedValuesOf(url: string, names: readonly string[]): (WantedValue | null)[] | string {
  const listed = new URLSearchParams(/\?[^#]*/.exec(url)?.[0])
    .getAll('v')
    .filter((text) => text.includes(':'));
  if (listed.length > VALUES_MAX || listed.join('').length > LENGTH_MAX)
    return `a request may list ${VALUES_MAX} values, with ${LENGTH_MAX} characters in all; ask for fewer, or shorten their inputs`;
  if (listed.length > 0) return listed.map((text) => parse(text, names));
  return 'expected a list of values, as `liveClient` of kontiki/browser sends it';
}

/** Both a name and an input can contain colons, so only the endpoint's names show where the name ends. */
function parse(text: string, names: readonly string[]): WantedValue | null {
  for (const name of names) {
    if (!text.startsWith(`${name}:`)) continue;
    const json = text.slice(name.length + 1);
    try {
      return { name, input: json ? JSON.parse(json) : undefined };
    } catch {
      // The text has a longer name.
    }
  }
  return null;
}
