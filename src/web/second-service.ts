import { resolve } from 'node:path';
import { InvalidOptions } from '../common/errors.ts';
import { cleanValue } from '../service/inputs/reader.ts';
import type { ServiceOptions } from '../service/options.ts';

type Placement = Pick<ServiceOptions, 'directory' | 'endpoints' | 'temporary'>;

/** For each option that decides whose data a service has, the text by which two of its values are compared. */
const identities: Record<keyof Placement, (options: Placement) => string> = {
  directory: ({ directory }) =>
    resolve(String(directory ?? (cleanValue(process.env.KONTIKI_DIRECTORY) || 'kontiki-data'))),
  endpoints: ({ endpoints }) =>
    String(endpoints ?? cleanValue(process.env.KONTIKI_ENDPOINTS))
      .split(/[\s,]+/)
      .filter(Boolean)
      .sort()
      .join(),
  temporary: ({ temporary }) => String(temporary === true),
};

/** Returns an error if a call of `sharedService` has named other data than that of the process's service. */
export function secondServiceError(given: Placement, shared: Placement): Error | null {
  const name = (Object.keys(identities) as (keyof Placement)[]).find(
    (option) =>
      given?.[option] !== undefined &&
      given[option] !== shared[option] &&
      identities[option](given) !== identities[option](shared),
  );
  if (name === undefined) return null;
  return new InvalidOptions([
    `${name}: a process has one shared service, and that has another value for this option; open a further service with \`start\``,
  ]);
}
