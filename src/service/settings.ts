import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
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
  /** A client has no replica, and so neither `listen` nor `directory`. Default: `member`. */
  readonly role?: ServiceOptions['role'];
  /** Null for a standalone member. */
  readonly members: readonly BootstrapMember[] | null;
  /** Null if a standalone member may use any free port. */
  readonly listen: string | null;
  readonly directory: string;
  /** Whether the service has chosen the directory, and deletes it. */
  readonly isTemporary?: boolean | undefined;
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
type Shared =
  | 'role'
  | 'endpoints'
  | 'id'
  | 'directory'
  | 'certs'
  | 'listen'
  | 'zone'
  | 'allowStandalone'
  | 'insecure';
type Place = Pick<MemberSettings, 'id' | 'listen' | 'directory'>;

/** A setting's value, and the option or variable that it came from. */
interface Found {
  readonly value: string;
  readonly source: string;
}

/** Looks settings up in the options and then in the variables, and collects their problems. */
class Sources {
  readonly problems: string[] = [];
  readonly options: ServiceOptions;
  readonly variables: Variables;

  constructor(options: ServiceOptions, variables: Variables) {
    this.options = options;
    // A test must not join the cluster that the developer's shell names, and may run in Kubernetes.
    this.variables = options.temporary ? { NODE_ENV: variables.NODE_ENV } : variables;
  }

  find(name: Shared): Found | undefined {
    if (this.options[name] !== undefined) return { value: String(this.options[name]), source: name };
    const source = `KONTIKI_${name.replace(/[A-Z]/g, '_$&').toUpperCase()}`;
    // A file of variables that was saved on Windows leaves a carriage return on each value.
    const value = this.variables[source]?.trim();
    return value ? { value, source } : undefined;
  }

  isOn(name: Shared): boolean {
    const { value = 'false', source } = this.find(name) ?? {};
    if (!/^(true|false|1|0)$/i.test(value))
      this.problems.push(`${source}: expected true or false, found ${formatValue(value)}`);
    return /^(true|1)$/i.test(value);
  }
}

/** @throws InvalidOptions listing every problem, each under the name of its option or variable. */
export function memberSettings(options: ServiceOptions, variables: Variables): MemberSettings {
  assertOptions(options, serviceOptions);
  const sources = new Sources(options, variables);
  const { problems } = sources;
  const [endpoints, id, zone] = (['endpoints', 'id', 'zone'] as const).map((name) => sources.find(name));
  const members = endpoints === undefined ? null : membersOf(endpoints, problems);
  const role = roleOf(sources);
  if (options.temporary) checkTemporary(sources);
  const place = role === 'client' ? clientPlace(sources, members) : memberPlace(sources, members);
  for (const found of [id, zone]) if (found) problems.push(...anId(found.source, found.value));
  const settings: MemberSettings = {
    ...place,
    role,
    isTemporary: options.temporary,
    members,
    zone: zone?.value,
    certs: certsOf(sources, role === 'client' ? 'client' : place.id),
    insecure: sources.isOn('insecure'),
    sql: options.sql === undefined ? null : sqlSettings(options.sql),
    storage: options.storage,
    node: options.node,
    onGroupFailure: options.onGroupFailure,
    module: moduleUrl(options.module),
  };
  if (problems.length > 0) throw new InvalidOptions(problems);
  return settings;
}

function roleOf(sources: Sources): MemberSettings['role'] {
  const { value = 'member', source } = sources.find('role') ?? {};
  if (value === 'member' || value === 'client') return value;
  throw new InvalidOptions([`${source}: expected member or client, found ${formatValue(value)}`]);
}

function checkTemporary({ options, variables, problems }: Sources): void {
  for (const name of ['endpoints', 'directory'] as const)
    if (options[name] !== undefined)
      problems.push(
        `${name}: a temporary member is standalone and has a directory of its own; omit this or \`temporary\``,
      );
  if (variables.NODE_ENV?.trim() === 'production' && !options.allowStandalone)
    problems.push(
      'temporary: NODE_ENV is production, and this member would delete its data; if that is meant, set `allowStandalone` too',
    );
}

/** A client ignores the settings of a replica, so that it can run from the same image as the members. */
function clientPlace(sources: Sources, members: MemberSettings['members']): Place {
  if (members === null)
    sources.problems.push(
      'KONTIKI_ENDPOINTS: it is not set, but a client needs the members, as ID=HOST:PORT',
    );
  return { id: sources.find('id')?.value ?? ownId([]), listen: null, directory: '' };
}

function memberPlace(sources: Sources, members: MemberSettings['members']): Place {
  const { problems } = sources;
  const givenId = sources.find('id');
  const id = givenId?.value ?? (members === null ? 'local' : ownId(members));
  const own = members?.find((member) => member.id === id);
  if (members !== null && own === undefined && problems.length === 0) {
    const what =
      givenId === undefined ? `it is not set, and the host name ${formatValue(id)}` : formatValue(id);
    const ids = members.map((member) => member.id).join(', ');
    problems.push(
      `${givenId?.source ?? 'KONTIKI_ID'}: ${what} is not among the ids in ${sources.find('endpoints')?.source}: ${ids}. ` +
        'For an instance without a replica, set KONTIKI_ROLE=client',
    );
  }
  const listen = sources.find('listen');
  const listenAt = listen && parseAddress(listen.value);
  if (typeof listenAt === 'string') problems.push(`${listen?.source}: ${listenAt}`);
  else if (listenAt?.port === 0) problems.push(`${listen?.source}: expected a port other than 0`);
  return {
    id,
    listen: listen?.value ?? (own === undefined || problems.length > 0 ? null : listenFor(own.address)),
    directory: directoryOf(sources, members === null, id),
  };
}

function directoryOf(sources: Sources, isStandalone: boolean, id: string): string {
  const { options, variables, problems } = sources;
  if (options.temporary) return resolve(tmpdir(), `kontiki-${randomUUID()}`);
  const clusterSetting = sources.find('id') ?? sources.find('certs');
  const deployed =
    (variables.NODE_ENV?.trim() === 'production' && 'NODE_ENV is production') ||
    (variables.KUBERNETES_SERVICE_HOST && 'this process runs in Kubernetes') ||
    (clusterSetting && `${clusterSetting.source} is set`);
  if (!sources.isOn('allowStandalone') && isStandalone && deployed) {
    problems.push(
      `KONTIKI_ENDPOINTS: it is not set, but ${deployed}. Standalone instances would each grant the same lock. ` +
        'List all members as ID=HOST:PORT, or set KONTIKI_ALLOW_STANDALONE=true if there is only ever one instance',
    );
  }
  const directory = sources.find('directory');
  // A default directory in a container would be lost at the next deployment.
  if (directory === undefined && (!isStandalone || deployed))
    problems.push(
      'KONTIKI_DIRECTORY: it is not set; name a directory that outlives this process and its container',
    );
  const path = resolve(directory?.value ?? 'kontiki-data');
  const misplaced = misplacedData(path, id);
  if (misplaced !== null) problems.push(`${directory?.source ?? 'KONTIKI_DIRECTORY'}: ${misplaced}`);
  return path;
}

/**
 * Finds data one level from where it belongs, as `mv restored/n1 /data` leaves it if `/data` exists. Members that overlooked it
 * would form an empty cluster, and grant fencing tokens from 1 again.
 */
function misplacedData(path: string, id: string): string | null {
  const isStorage = (folder: string): boolean => existsSync(join(folder, 'identity'));
  const [storage, nested] = [join(path, 'raft'), join(path, id)];
  if (isStorage(path)) return `${path} is a storage directory; move its contents into ${storage}`;
  if (isStorage(storage)) return null;
  if (isStorage(join(nested, 'raft')))
    return `${path} has no data of its own, but ${nested} has; name that directory, or move its contents into ${path}`;
  const stray = [nested, join(storage, 'raft')].find(isStorage);
  return stray === undefined ? null : `${stray} is a storage directory; move its contents into ${storage}`;
}

function certsOf(sources: Sources, name: string): MemberSettings['certs'] {
  const { options, variables, problems } = sources;
  const certs = sources.find('certs');
  if (certs !== undefined) return certificateFiles(certs, name, problems);
  const unread = ['KONTIKI_CA', 'KONTIKI_CERT', 'KONTIKI_KEY'].find((one) => variables[one]);
  if (unread !== undefined && options.module === undefined)
    problems.push(
      `${unread}: only the command line reads it; set KONTIKI_CERTS to the directory of this instance's certificate`,
    );
  return null;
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
