// The fragment of the address holds all that a view shows, as in `#/queues?queue=mail&state=dead`.
import { useEffect, useState } from 'preact/hooks';

export type Parameters = Readonly<Record<string, string | undefined>>;

export interface Address {
  readonly view: string;
  readonly parameters: Parameters;
}

export function currentAddress(): Address {
  const [, view = '', query = ''] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  return { view: view || 'overview', parameters: Object.fromEntries(new URLSearchParams(query)) };
}

/** The link keeps the chosen group, unless `parameters` names one. */
export function linkTo(view: string, parameters: Parameters = {}): string {
  const all = Object.entries({ group: currentAddress().parameters.group, ...parameters });
  const query = String(
    new URLSearchParams(all.filter((one): one is [string, string] => one[1] !== undefined)),
  );
  return `#/${view}${query && `?${query}`}`;
}

/** Returns a link to the first page of the current view, with some parameters changed. */
export function linkWith(changes: Parameters): string {
  const { view, parameters } = currentAddress();
  return linkTo(view, { ...parameters, after: undefined, ...changes });
}

export function useAddress(): Address {
  const [address, setAddress] = useState(currentAddress);
  useEffect(() => {
    const update = (): void => setAddress(currentAddress());
    addEventListener('hashchange', update);
    update();
    return () => removeEventListener('hashchange', update);
  }, []);
  return address;
}
