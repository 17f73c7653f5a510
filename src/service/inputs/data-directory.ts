import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { formatValue } from '../../raft/option-validation.ts';
import { expandPath } from './paths.ts';
import { type Found, typographicQuoteIn, type Variables } from './reader.ts';

export const DEFAULT_DIRECTORY = 'kontiki-data';

/** The directory of a member, and the findings about its setting. */
export interface DataDirectory {
  readonly path: string;
  readonly warning?: string;
  /** Why the setting may mean another directory. */
  readonly doubt?: string;
}

/** Release 0.4.0 took the setting literally. A member that left the data of that reading behind would start empty. */
export function dataDirectory({ value, literal, source }: Found, variables: Variables): DataDirectory {
  const expanded = expandPath(value, variables);
  const [path, literalPath] = [resolve(expanded || DEFAULT_DIRECTORY), resolve(literal || DEFAULT_DIRECTORY)];
  const setting = `${source}: ${formatValue(literal)}`;
  if (literalPath !== path && hasData(literalPath)) {
    const warning =
      `${setting} is read literally, because ${literalPath} holds this member's data. If ${path} is meant, stop the ` +
      'member and move the data there, before its container or working directory is replaced';
    return { path: literalPath, warning };
  }
  if (literal.startsWith(value) && /^\s*#\S/.test(literal.slice(value.length))) {
    if (existsSync(literalPath)) return { path: literalPath };
    const doubt = `${setting} may end with a comment; remove that, or put the path in quotes`;
    return { path, doubt };
  }
  const [quote] = typographicQuoteIn({ source, value });
  if (quote !== undefined) return { path, doubt: `${quote}. It is read as the folder ${path}` };
  if (/^([~$%{=`"']|file:|\w{2,}:\/\/)|"$/i.test(expanded))
    return { path, doubt: `${setting} is read as the folder ${path}; write a plain absolute path` };
  if (/\$[{(A-Z]|%[A-Z_]+%|\{\{/.test(expanded))
    return {
      path,
      warning: `${setting} has a placeholder that nothing has replaced, so the data is in ${path}`,
    };
  return { path };
}

/** Whether a member has run in this directory. Its storage may be damaged, so no single file is required. */
export function hasData(path: string): boolean {
  return ['raft', 'sql', 'machine'].some((name) => existsSync(join(path, name)));
}

/**
 * Finds data one level from where it belongs, as `mv restored/n1 /data` leaves it if `/data` exists. Members that overlooked it
 * would form an empty cluster, and grant fencing tokens from 1 again.
 */
export function misplacedData(path: string, id: string): string | null {
  // The directory may be shared with the application, which can have an `identity` of its own.
  const isStorage = (folder: string): boolean =>
    ['identity', 'shard-0'].every((name) => existsSync(join(folder, name)));
  const [storage, nested] = [join(path, 'raft'), join(path, id)];
  if (isStorage(path)) return `${path} is a storage directory; move its contents into ${storage}`;
  if (existsSync(join(storage, 'identity'))) return null;
  if (isStorage(join(nested, 'raft')))
    return `${path} has no data of its own, but ${nested} has; name that directory, or move its contents into ${path}`;
  const stray = [nested, join(storage, 'raft')].find(isStorage);
  return stray === undefined ? null : `${stray} is a storage directory; move its contents into ${storage}`;
}
