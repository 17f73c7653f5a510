import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { InvalidOptions } from '../common/errors.ts';
import { anId, assertOptions, validateMembers } from '../common/option-checks.ts';
import type { BootstrapMember } from '../raft/message.ts';
import { formatValue } from '../raft/option-validation.ts';
import { stepsOf } from '../sqlite/migrations/folder.ts';
import type { StepList } from '../sqlite/migrations/steps.ts';
import { type Address, isLoopback, isWildcard, parseAddress } from '../transport/address.ts';
import { isUrl, type ServiceOptions, serviceOptions } from './options.ts';

/** All that a member needs to start. It is plain data, so that it can reach the worker. */
export interface MemberSettings {
  readonly id: string;
  /** Null for a standalone member. */
  readonly members: readonly BootstrapMember[] | null;
  /** Null if a standalone member may use any free port. */
  readonly listen: string | null;
  readonly directory: string;
  readonly zone: string | undefined;
  readonly certs: Readonly<Record<'ca' | 'cert' | 'key', string>> | null;
  readonly insecure: boolean;
  readonly storage?: ServiceOptions['storage'];
  readonly sql: {
    readonly migrations?: string | readonly string[] | undefined;
    readonly steps?: StepList;
  } | null;
  readonly node: ServiceOptions['node'];
  readonly onGroupFailure?: ServiceOptions['onGroupFailure'];
  /** The URL of the application's module. */
  readonly module: string | null;
}

type Variables = Readonly<Record<string, string | undefined>>;
type Shared = 'endpoints' | 'id' | 'directory' | 'certs' | 'listen' | 'zone' | 'allowStandalone' | 'insecure';

/** A setting's value, and the option or variable that it came from. */
interface Found {
  readonly value: string;
  readonly source: string;
}

/** @throws InvalidOptions listing every problem, each under the name of its option or variable. */
export function memberSettings(options: ServiceOptions, variables: Variables): MemberSettings {
  assertOptions(options, serviceOptions);
  const problems: string[] = [];
  const find = (name: Shared): Found | undefined => {
    if (options[name] !== undefined) return { value: String(options[name]), source: name };
    const source = `KONTIKI_${name.replace(/[A-Z]/g, '_$&').toUpperCase()}`;
    // A file of variables that was saved on Windows leaves a carriage return on each value.
    const value = variables[source]?.trim();
    return value ? { value, source } : undefined;
  };
  const isOn = (name: Shared): boolean => {
    const { value = 'false', source } = find(name) ?? {};
    if (!/^(true|false|1|0)$/i.test(value))
      problems.push(`${source}: expected true or false, found ${formatValue(value)}`);
    return /^(true|1)$/i.test(value);
  };

  const [endpoints, givenId, directory, certs, listen, zone] = (
    ['endpoints', 'id', 'directory', 'certs', 'listen', 'zone'] as const
  ).map(find);
  const members = endpoints === undefined ? null : membersOf(endpoints, problems);
  const id = givenId?.value ?? (members === null ? 'local' : ownId(members));
  const own = members?.find((member) => member.id === id);
  if (members !== null && own === undefined && problems.length === 0) {
    const what =
      givenId === undefined ? `it is not set, and the host name ${formatValue(id)}` : formatValue(id);
    const ids = members.map((member) => member.id).join(', ');
    problems.push(
      `${givenId?.source ?? 'KONTIKI_ID'}: ${what} is not among the ids in ${endpoints?.source}: ${ids}`,
    );
  }
  for (const found of [givenId, zone]) if (found) problems.push(...anId(found.source, found.value));
  const listenAt = listen && parseAddress(listen.value);
  if (typeof listenAt === 'string') problems.push(`${listen?.source}: ${listenAt}`);
  else if (listenAt?.port === 0) problems.push(`${listen?.source}: expected a port other than 0`);

  const deployed =
    (variables.NODE_ENV?.trim() === 'production' && 'NODE_ENV is production') ||
    (variables.KUBERNETES_SERVICE_HOST && 'this process runs in Kubernetes') ||
    ((givenId ?? certs) && `${(givenId ?? certs)?.source} is set`);
  if (!isOn('allowStandalone') && members === null && deployed) {
    problems.push(
      `KONTIKI_ENDPOINTS: it is not set, but ${deployed}. Standalone instances would each grant the same lock. ` +
        'List all members as ID=HOST:PORT, or set KONTIKI_ALLOW_STANDALONE=true if there is only ever one instance',
    );
  }
  // A default directory in a container would be lost at the next deployment.
  if (directory === undefined && (members !== null || deployed))
    problems.push(
      'KONTIKI_DIRECTORY: it is not set; name a directory that outlives this process and its container',
    );
  const path = resolve(directory?.value ?? 'kontiki-data');
  if (existsSync(join(path, 'identity'))) {
    problems.push(
      `${directory?.source ?? 'KONTIKI_DIRECTORY'}: ${path} is a storage directory; move its contents into ${join(path, 'raft')}`,
    );
  }
  const clientOnly = ['KONTIKI_CA', 'KONTIKI_CERT', 'KONTIKI_KEY'].find((name) => variables[name]);
  if (certs === undefined && clientOnly !== undefined && options.module === undefined)
    problems.push(
      `${clientOnly}: only the command line reads it; set KONTIKI_CERTS to the directory of this member's certificate`,
    );

  const settings: MemberSettings = {
    id,
    members,
    listen: listen?.value ?? (own === undefined || problems.length > 0 ? null : listenFor(own.address)),
    directory: path,
    zone: zone?.value,
    certs: certs === undefined ? null : certificateFiles(certs, id, problems),
    insecure: isOn('insecure'),
    sql: options.sql === undefined ? null : sqlSettings(options.sql),
    storage: options.storage,
    node: options.node,
    onGroupFailure: options.onGroupFailure,
    module: moduleUrl(options.module),
  };
  if (problems.length > 0) throw new InvalidOptions(problems);
  return settings;
}

function membersOf({ value, source }: Found, problems: string[]): BootstrapMember[] {
  const before = problems.length;
  const members =
    value.match(/[^\s,]+/g)?.map((text) => {
      const [, id = '', address = ''] = /^([^=]*)=(.*)$/.exec(text) ?? [];
      const parsed = parseAddress(address);
      if (typeof parsed === 'string' || parsed.port === 0 || isWildcard(parsed))
        problems.push(
          `${source}: expected ID=HOST:PORT with an address that the others can reach, found ${formatValue(text)}`,
        );
      return { id, address };
    }) ?? [];
  if (members.length === 0) problems.push(`${source}: expected at least one ID=HOST:PORT`);
  if (problems.length === before) problems.push(...validateMembers(source, members).problems);
  const shared = members.find(({ address }, at) => members.findIndex((one) => one.address === address) < at);
  if (shared && problems.length === before) problems.push(`${source}: ${shared.address} is listed twice`);
  return members;
}

function ownId(members: readonly BootstrapMember[]): string {
  const name = hostname();
  return members.some(({ id }) => id === name) ? name : name.replace(/\..*/, '');
}

function listenFor(address: string): string {
  const parsed = parseAddress(address) as Address;
  return isLoopback(parsed) ? address : `${parsed.host.includes(':') ? '[::]' : '0.0.0.0'}:${parsed.port}`;
}

function certificateFiles({ value, source }: Found, id: string, problems: string[]): MemberSettings['certs'] {
  const find = (...names: string[]): string => {
    const path = names.map((name) => resolve(value, name)).find(existsSync);
    if (path === undefined)
      problems.push(`${source}: found neither ${names.join(' nor ')} in ${formatValue(value)}`);
    return path ?? '';
  };
  return {
    ca: find('ca.pem', 'ca.crt'),
    cert: find(`${id}.pem`, 'tls.crt'),
    key: find(`${id}.key`, 'tls.key'),
  };
}

function sqlSettings({
  client: _,
  migrations,
  ...rest
}: NonNullable<ServiceOptions['sql']>): MemberSettings['sql'] {
  // A clone of the result of `readMigrations` would not know its files.
  if (Array.isArray(migrations) && migrations.every((step) => typeof step === 'string'))
    return { ...rest, steps: stepsOf(migrations) };
  return { ...rest, migrations: isUrl(migrations) ? fileURLToPath(migrations.href) : migrations };
}

function moduleUrl(module: ServiceOptions['module']): string | null {
  if (typeof module === 'string') return module.startsWith('file:') ? module : pathToFileURL(module).href;
  return isUrl(module) ? module.href : null;
}
