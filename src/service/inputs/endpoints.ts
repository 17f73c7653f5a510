import { isIP } from 'node:net';
import { formatValue } from '../../raft/option-validation.ts';
import { parseAddress } from '../../transport/address.ts';

/** One item of a list of members. Neither part has been checked. */
export interface Endpoint {
  readonly text: string;
  readonly id: string | undefined;
  readonly address: string;
}

/** Splits a list at commas, semicolons and white space. It may also be written as in JSON or YAML. */
export function parseEndpoints(list: string): Endpoint[] {
  // An address ends with its port, so the brackets of IPv6 never enclose the whole list.
  const items = list.replace(/^\s*\[(.*)\]\s*$/s, '$1').replace(/^[ \t]*- /gm, '');
  return (items.replace(/[\t\p{Zs}]*=[\t\p{Zs}]*/gu, '=').match(/[^\s,;"']+/g) ?? []).map((text) => {
    const equals = text.indexOf('=');
    return { text, id: equals < 0 ? undefined : text.slice(0, equals), address: text.slice(equals + 1) };
  });
}

/** Returns advice to append to a message, if the endpoint is a URL or lacks its id or port. Otherwise it is empty. */
export function correctionOf({ text, id, address }: Endpoint): string {
  const [, user, host, port = 'PORT'] =
    /^(?:[\w+]+:\/\/)?(?:([\w.-]+)@)?([\w.-]+|\[.+\])(?::(\d+))?\/?$/.exec(address) ?? [];
  const corrected = `${id || user || 'ID'}=${host}:${port}`;
  return host === undefined || corrected === text ? '' : `; write ${corrected}`;
}

/** Returns why an address of the form HOST:PORT leads nowhere, or null. */
export function doubtAboutHost(endpoint: Endpoint): string | null {
  const parsed = parseAddress(endpoint.address);
  if (typeof parsed === 'string' || isIP(parsed.host) !== 0) return null;
  const { host } = parsed;
  const subject = `the host ${formatValue(host)} in ${formatValue(endpoint.text)}`;
  if (/[$%{<]/.test(host)) return `${subject} has a placeholder that nothing has replaced; write its value`;
  if (/^[\d.]+$|:/.test(host)) return `${subject} is not a valid IP address`;
  const stray = /[^\p{L}\p{M}\p{N}_.-]|\.\.|^\./u.exec(host)?.[0];
  return stray === undefined ? null : `${subject} has a stray ${formatValue(stray)}${correctionOf(endpoint)}`;
}
