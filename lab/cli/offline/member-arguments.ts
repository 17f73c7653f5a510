import type { NewMember } from '../../../src/storage/index.ts';
import { parseAddress } from '../../../src/transport/address.ts';

/** Parses the values of `--member`, each of the form `id=host:port`. */
export function parseMembers(
  values: readonly string[],
): { readonly members: readonly NewMember[] } | { readonly problems: readonly string[] } {
  const members: NewMember[] = [];
  const problems: string[] = [];
  for (const text of values) {
    const [, id, address] = /^([^=]*)=(.*)$/.exec(text) ?? [];
    const parsed = address === undefined ? '' : parseAddress(address);
    if (id === undefined || address === undefined) {
      problems.push(`--member: found ${JSON.stringify(text)}, expected <id>=<host:port>`);
    } else if (typeof parsed === 'string') problems.push(`--member ${id}: ${parsed}`);
    else if (parsed.port === 0) problems.push(`--member ${id}: port 0 is not reachable by other members`);
    else members.push({ id, address });
  }
  return problems.length > 0 ? { problems } : { members };
}
