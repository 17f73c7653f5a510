// A request lists its values in the query string, as one parameter `v=NAME:INPUT` each. The input is JSON, or empty for undefined.

export interface WantedValue {
  readonly name: string;
  readonly input: unknown;
}

/** `liveClient` has the same limits, and applies the second to the encoded text. nginx refuses a request line above 8 kB. */
const VALUES_MAX = 100;
const LENGTH_MAX = 6000;

/** Returns the values of a request, or else the reason for which it is refused. */
export function wantedValuesOf(url: string): WantedValue[] | string {
  const listed = new URLSearchParams(/\?[^#]*/.exec(url)?.[0]).getAll('v');
  if (listed.length > VALUES_MAX || listed.join('').length > LENGTH_MAX)
    return `a request may list ${VALUES_MAX} values, with ${LENGTH_MAX} characters in all; ask for fewer, or shorten their inputs`;
  try {
    if (listed.length > 0) return listed.map(parse);
  } catch {
    // The reason is the same as for an empty list.
  }
  return 'expected a list of values, as `liveClient` of kontiki/browser sends it';
}

function parse(text: string): WantedValue {
  const [name = '', json] = text.split(/:(.*)/s);
  return { name, input: json ? JSON.parse(json) : undefined };
}
