import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { closeToOthers, protectFolder } from '../../platform/files/own-folder.ts';
import { formatValue } from '../../raft/option-validation.ts';
import type { ServiceGroup } from '../options.ts';
import { expandPath } from './paths.ts';
import { type Found, typographicQuoteIn, type Variables } from './reader.ts';

export const DEFAULT_DIRECTORY = 'kontiki-data';

/** The directory that a setting names or, with a problem, the one in which its member may have left data. */
export interface DataDirectory {
  readonly path: string;
  readonly problem?: string;
}

/** An unclear setting is refused, because its data would lie beside the volume that was meant, where a deploy deletes it. */
export function dataDirectory({ value, literal, source }: Found, variables: Variables): DataDirectory {
  const expanded = expandPath(value, variables);
  const [path, literalPath] = [resolve(expanded || DEFAULT_DIRECTORY), resolve(literal || DEFAULT_DIRECTORY)];
  const setting = `${source}: ${formatValue(literal)}`;
  if (literal.startsWith(value) && /^\s*#\S/.test(literal.slice(value.length))) {
    if (existsSync(literalPath)) return { path: literalPath };
    return { path, problem: `${setting} may end with a comment; remove that, or put the path in quotes` };
  }
  // Release 0.4.0 stored its data under the literal setting. A member that overlooked that folder would start empty.
  if (literalPath !== path && hasData(literalPath))
    return {
      path: literalPath,
      problem: `${setting} means ${path}, but the data is in a folder with that literal name`,
    };
  const [quote] = typographicQuoteIn({ source, value });
  if (quote !== undefined) return { path, problem: quote };
  if (/^([~$%{=`"']|file:|\w{2,}:\/\/)|"$/i.test(expanded))
    return { path, problem: `${setting} would be the folder ${path}; write a plain absolute path` };
  // A program may build its path from folders that it has not named, such as a route `$Id`.
  if (source !== 'directory' && /\$[{(A-Z]|%[A-Z_]+%|\{\{/.test(expanded))
    return { path, problem: `${setting} has a placeholder that nothing has replaced; write its value` };
  return { path };
}

/** Whether a member has run in this directory. Its storage may be damaged, so no single file is required. */
export function hasData(path: string): boolean {
  return ['raft', 'sql', 'machine'].some((name) => existsSync(join(path, name)));
}

/**
 * Keeps a member's folders from other users and from git, also those that a restore or an earlier release has created. The directory
 * itself may be shared with the application, which can have a folder with the name of a group that the service lacks. The files in
 * `machine` are the application's.
 */
export function protectDirectory(path: string, groups: readonly ServiceGroup[]): void {
  protectFolder(join(path, 'raft'));
  if (groups.includes('sql') && existsSync(join(path, 'sql'))) protectFolder(join(path, 'sql'));
  if (groups.includes('machine')) closeToOthers(join(path, 'machine'));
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
