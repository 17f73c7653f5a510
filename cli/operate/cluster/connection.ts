import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { ConnectOptions, TlsOptions } from '../../../src/client/index.ts';
import { isSecretVariable } from '../../../src/platform/hidden-credentials.ts';
import { printable } from '../../../src/platform/printable.ts';
import {
  type CertificateFile,
  encryptedKeyProblem,
  findCertificateFile,
} from '../../../src/service/inputs/certificate-files.ts';
import { dataDirectory } from '../../../src/service/inputs/data-directory.ts';
import { correctionOf, doubtAboutHost, parseEndpoints } from '../../../src/service/inputs/endpoints.ts';
import { existingPath, expandPath } from '../../../src/service/inputs/paths.ts';
import { type Found, joinedVariables, SettingsReader } from '../../../src/service/inputs/reader.ts';
import { runningStandalone } from '../../../src/service/inputs/running-standalone.ts';
import { findSecret } from '../../../src/service/inputs/secret-setting.ts';
import { standaloneFileIn } from '../../../src/service/inputs/standalone-file.ts';
import { normalisePastedText } from '../../../src/tooling/pasted-text.ts';
import { tcpAddressMistake } from '../../../src/transport/tcp/address-mistake.ts';
import type { Secret } from '../../../src/transport/tcp/tls/secret.ts';
import { type CliEnvironment, FileRefused, hideSettings, messageOf } from '../../environment.ts';
import { durationOption } from '../../option-values.ts';
import { holdsPem } from '../../secrets.ts';
import { shellWord } from './output.ts';

/** The options that every command for a running cluster takes. Spread them into its `parameters`. */
export const connectionParameters = {
  '--endpoints <list>': 'members as ID=HOST:PORT, separated by commas; one is enough',
  '--group <name>': 'Raft group (default: "default")',
  '--cluster-id <id>': 'refuse any other cluster; `kontiki status` shows the id',
  '--ca <file>': "certificate of the cluster's authority",
  '--cert <file>': 'certificate to present',
  '--key <file>': 'private key of that certificate',
  '--config <file>': 'YAML or JSON file with endpoints, group, clusterId, and secretFile or ca, cert and key',
  '--timeout <duration>': 'how long to wait for the cluster, such as 30s or 5m',
  '--json': 'print the result or the error as JSON',
} as const;

/** The connection options that serve only to reach the members. A command that reads a backup ignores them. */
export const networkOptions = ['--endpoints', '--ca', '--cert', '--key', '--config', '--timeout'] as const;

/** The paragraph of `--help` for the commands that find a standalone member. */
export const standaloneHelp = `
Without endpoints or a config file, it uses the standalone member of start() that
runs in this folder.`;

/** The paragraph of `--help` that explains `connectionParameters`. */
export const connectionHelp = `
Each connection setting comes from its flag, or else from its environment
variable (KONTIKI_ENDPOINTS, KONTIKI_GROUP, KONTIKI_CA, KONTIKI_CERT,
KONTIKI_KEY, KONTIKI_CONFIG, KONTIKI_TIMEOUT), or else from the config file.
The cluster's secret, or a credential, has no flag. It comes from KONTIKI_SECRET,
or from the file that KONTIKI_SECRET_FILE or the config file's secretFile names.
KONTIKI_CERTS names a directory of \`kontiki certs\`, whose ca.pem, admin.pem and
admin.key are used if nothing else names these files. Without admin.key, it uses
client.pem and client.key. The names of a Kubernetes secret work too: ca.crt,
tls.crt and tls.key.
Paths in the config file are relative to that file. A command that changes
something is refused if the settings lead to more than one cluster.`;

const FILE_SETTINGS = ['endpoints', 'group', 'ca', 'cert', 'key', 'clusterId', 'secretFile'] as const;
const PATH_SETTINGS: readonly string[] = ['ca', 'cert', 'key', 'certs', 'config', 'secretFile'];
const NO_FILES = { ca: undefined, cert: undefined, key: undefined } as const;
const TARGET_VARIABLES: readonly string[] = ['KONTIKI_ENDPOINTS', 'KONTIKI_GROUP', 'KONTIKI_CONFIG'];
/** The parser's time grows with the square of the number of keys. */
const CONFIG_BYTES_MAX = 64 * 1024;
type Setting = (typeof FILE_SETTINGS)[number] | 'config' | 'timeout';

/** The parsed values of `connectionParameters`. */
export type ConnectionArguments = { readonly [Name in Setting]?: string | undefined } & {
  readonly json?: boolean | undefined;
  readonly allowUnrelatedHosts?: boolean | undefined;
};

/** Options that both `connect` and `connectAdmin` accept. */
export interface ConnectionOptions {
  readonly members: readonly string[];
  readonly group?: string | undefined;
  readonly secret?: Secret | undefined;
  readonly tls?: TlsOptions | undefined;
  /** Undefined unless the user set a timeout, so that a long operation can choose a longer default. */
  readonly requestTimeoutMs?: number | undefined;
  readonly platform?: ConnectOptions<unknown, unknown, unknown, unknown>['platform'];
}

export interface ResolvedConnection extends ConnectionOptions {
  readonly clusterId?: string | undefined;
  readonly allowUnrelatedHosts?: boolean | undefined;
  /** Present if a variable has replaced a setting of the config file that chooses the cluster. */
  readonly overridden?:
    | {
        readonly file: string;
        readonly by: string;
        readonly settings: Pick<ConnectionOptions, 'members' | 'group'>;
      }
    | undefined;
}

/**
 * Resolves each connection setting from its flag, its `KONTIKI_*` variable or the config file, in that order.
 * There is no default endpoint, so that a command never changes a cluster that the user did not name. The exception is
 * `findsStandalone`, for the member that runs in the user's own folder.
 *
 * Appends a message to `problems` for each invalid setting. The result is usable only if there is none.
 */
export async function resolveConnection(
  args: ConnectionArguments,
  env: CliEnvironment,
  problems: string[],
  findsStandalone = false,
): Promise<ResolvedConnection> {
  const reader = new SettingsReader<Setting | 'certs' | 'secret'>(args, env.variables, '--');
  const joined = joinedVariables(env.variables);
  problems.push(...joined);
  if (joined.length > 0) return { members: [] };
  const given = (name: Setting | 'certs'): Found | undefined => {
    // The pin has no variable, because it guards against stale variables.
    if (name === 'clusterId')
      return args.clusterId === undefined ? undefined : { ...reader.read(name), source: '--cluster-id' };
    const found = reader.find(name);
    return found && PATH_SETTINGS.includes(name)
      ? { ...found, value: existingPath(found, env.variables) }
      : found;
  };
  for (const { meant, description } of reader.misnamed) {
    if (!TARGET_VARIABLES.includes(meant)) warn([description], env);
    else
      problems.push(
        `${description} The command could reach another cluster or group. Rename the variable, or unset it`,
      );
  }
  const configFile = given('config');
  const problemsBefore = problems.length;
  for (const name of [...FILE_SETTINGS, 'config'] as const) problems.push(...pemProblems(name, given(name)));
  const [timeout, certs] = [given('timeout'), given('certs')];
  problems.push(...reader.problems);
  const config =
    configFile === undefined || problems.length > problemsBefore
      ? {}
      : await readConfig(configFile, env, problems);
  if (problems.length > problemsBefore) return { members: [] };
  const standalone = await standaloneSettings(args, env, findsStandalone);
  const [endpoints, group, ca, cert, key, clusterId] = FILE_SETTINGS.map(
    (name) => given(name) ?? config[name] ?? standalone[name],
  );
  const members = membersOf(endpoints);
  checkEndpoints(endpoints, env, problems);
  const timeoutMs = timeout && durationOption(timeout.source, timeout.value, problems);
  if (timeoutMs === 0) problems.push(`${timeout?.source}: expected a duration greater than 0`);
  // With a config file from a variable, KONTIKI_GROUP is the ordinary way to choose among the groups of its hosts.
  const [byEndpoints, byGroup] = (['endpoints', 'group'] as const).map(
    (name) =>
      args[name] === undefined &&
      (name === 'endpoints' || args.config !== undefined) &&
      config[name] !== undefined &&
      config[name].value !== (given(name) ?? config[name]).value,
  );
  const by = [byEndpoints && endpoints?.source, byGroup && group?.source].filter(Boolean).join(' with ');
  const settings = {
    members: byEndpoints ? membersOf(config.endpoints) : members,
    group: (byGroup ? config.group : group)?.value,
  };
  // A standalone member accepts only its own secret, so the credentials in the shell belong to another cluster.
  const credentials: CredentialSettings =
    standalone.secretFile === undefined
      ? { reader, files: { ca, cert, key }, certs, secretFile: config.secretFile }
      : {
          reader: new SettingsReader({}, {}),
          files: NO_FILES,
          certs: undefined,
          secretFile: standalone.secretFile,
        };
  return {
    members,
    group: group?.value,
    clusterId: clusterId?.value,
    allowUnrelatedHosts: args.allowUnrelatedHosts,
    overridden: configFile && by !== '' ? { file: configFile.value, by, settings } : undefined,
    ...readCredentials(credentials, env, problems),
    requestTimeoutMs: timeoutMs && Math.ceil(timeoutMs),
    platform: env.clientPlatform,
  };
}

/**
 * Returns nothing if any setting was meant to name a cluster, even one that is empty or misspelled. If `isUsed` is false, it
 * also returns nothing, and prints the flag that selects the standalone member.
 */
async function standaloneSettings(
  args: ConnectionArguments,
  env: CliEnvironment,
  isUsed: boolean,
): Promise<Partial<Record<Setting, Found>>> {
  const { variables } = env;
  const reader = new SettingsReader<Setting | 'directory'>(args, variables);
  const named = args.endpoints ?? args.config ?? variables.KONTIKI_ENDPOINTS ?? variables.KONTIKI_CONFIG;
  if (named !== undefined || reader.misnamed.some(({ meant }) => !isSecretVariable(meant))) return {};
  const { path } = dataDirectory(reader.read('directory'), variables);
  const connection = await runningStandalone(path);
  if (connection === null) {
    if (isUsed && existsSync(path))
      env.printError(
        `No standalone member for development is running with its data in ${printable(path)}.\n`,
      );
    return {};
  }
  if (!isUsed) {
    env.printError(
      `To use the standalone member of this folder, add --config ${printable(shellWord(standaloneFileIn(path)))}\n`,
    );
    return {};
  }
  env.printError(`Using the standalone member with its data in ${printable(path)}.\n`);
  const found = (value: string): Found => ({ value, source: standaloneFileIn(path), literal: value });
  const { endpoints, clusterId, secretFile } = connection;
  return {
    endpoints: found(endpoints),
    clusterId: found(clusterId),
    ...(secretFile !== undefined && { secretFile: found(resolve(path, secretFile)) }),
  };
}

const membersOf = (endpoints: Found | undefined): string[] =>
  parseEndpoints(endpoints?.value ?? '').map(({ text }) => text);

/** One member is enough, so the command goes on while any address can be dialed. */
function checkEndpoints(found: Found | undefined, env: CliEnvironment, problems: string[]): void {
  const endpoints = parseEndpoints(found?.value ?? '');
  if (endpoints.length === 0) {
    problems.push(
      'found no endpoints: name a member with --endpoints ID=HOST:PORT, with KONTIKI_ENDPOINTS, or in a --config file',
    );
  }
  if (env.clientPlatform?.dial !== undefined) return;
  const findings = endpoints.flatMap((endpoint) => {
    const mistake = tcpAddressMistake(endpoint.address);
    const finding = mistake === null ? doubtAboutHost(endpoint) : mistake + correctionOf(endpoint);
    return finding === null ? [] : `${found?.source}: ${finding}`;
  });
  if (endpoints.some(({ address }) => tcpAddressMistake(address) === null)) warn(findings, env);
  else problems.push(...findings);
}

function warn(warnings: readonly string[], env: CliEnvironment): void {
  for (const warning of warnings) env.printError(`Warning: ${hideSettings(warning, env)}\n`);
}

function pemProblems(name: string, found: Found | undefined): string[] {
  if (found === undefined || !holdsPem(found.value)) return [];
  const expected = PATH_SETTINGS.includes(name) ? ', expected the path of a file' : '';
  return [`${found.source}: found the text of a key or certificate${expected}`];
}

async function readConfig(
  file: Found,
  env: CliEnvironment,
  problems: string[],
): Promise<Partial<Record<Setting, Found>>> {
  const problemsBefore = problems.length;
  const text = normalisePastedText(readFile(file, env, problems, CONFIG_BYTES_MAX) ?? '');
  if (problems.length > problemsBefore) return {};
  if (/^ *(```|~~~)/m.test(text)) {
    problems.push(
      `${file.value}: found a Markdown code fence, expected only YAML or JSON: delete the lines with \`\`\``,
    );
    return {};
  }
  if (text.includes('\x1a')) {
    problems.push(`${file.value}: found the character Ctrl-Z (U+001A): delete it`);
    return {};
  }
  // The parser is loaded only when needed, because `kontiki --help` imports this module.
  const { parse } = await import('yaml');
  let content: unknown;
  try {
    // The failsafe schema reads every scalar as a string, so that a group named 007 keeps its name. Only an
    // unquoted null is not a name.
    content = parse(text, { schema: 'failsafe', customTags: ['null'], logLevel: 'error' });
  } catch (error) {
    // Later lines of the message quote the file, which could be a private key that was named by mistake.
    problems.push(`${file.value}: ${messageOf(error).split('\n')[0]?.replace(/:$/, '')}`);
    return {};
  }
  const expected = FILE_SETTINGS.join(', ');
  if (typeof content !== 'object' || content === null || Array.isArray(content)) {
    problems.push(`${file.value}: expected a mapping with the keys ${expected}`);
    return {};
  }
  const config: Partial<Record<Setting, Found>> = {};
  for (const [key, found] of Object.entries(content)) {
    const name = FILE_SETTINGS.find((setting) => setting === key);
    const isList =
      name === 'endpoints' && Array.isArray(found) && found.every((item) => typeof item === 'string');
    const value: unknown = isList ? found.join(',') : found;
    const source = `${file.value}: ${key}`;
    if (name === undefined) problems.push(`${source}: unknown key, expected one of ${expected}`);
    else if (typeof value !== 'string' || value === '') {
      problems.push(
        `${source}: expected ${name === 'endpoints' ? 'a list of ID=HOST:PORT' : 'a string'}${found === null ? ', found no value' : ''}`,
      );
    } else {
      problems.push(...pemProblems(name, { value, source, literal: value }));
      const isPath = PATH_SETTINGS.includes(name);
      const path = resolve(dirname(file.value), expandPath(value, env.variables));
      config[name] = { value: isPath ? path : value, source, literal: value };
    }
  }
  return config;
}

interface CredentialSettings {
  readonly reader: SettingsReader<CertificateFile | 'secret' | 'secretFile'>;
  readonly files: Readonly<Record<CertificateFile, Found | undefined>>;
  readonly certs: Found | undefined;
  /** The file that a config file names. */
  readonly secretFile: Found | undefined;
}

/** A secret and certificates exclude each other. As for any setting, a flag precedes a variable, and that a config file. */
function readCredentials(
  { reader, files, certs, secretFile }: CredentialSettings,
  env: CliEnvironment,
  problems: string[],
): Pick<ConnectionOptions, 'secret' | 'tls'> {
  const rankOf = ({ source }: Pick<Found, 'source'>): number =>
    source.startsWith('--') ? 2 : source.startsWith('KONTIKI_') ? 1 : 0;
  const [certificate] = [...Object.values(files), certs]
    .filter((found) => found !== undefined)
    .sort((a, b) => rankOf(b) - rankOf(a));
  const ofSecret: string[] = [];
  const found = findSecret(
    reader,
    ofSecret,
    (path) => env.readText(path, 'text', CONFIG_BYTES_MAX),
    secretFile,
  );
  if (found === null || (certificate !== undefined && rankOf(certificate) > rankOf(found)))
    return { tls: readTls(files, certs, env, problems) };
  problems.push(...ofSecret);
  if (certificate !== undefined && rankOf(certificate) === rankOf(found))
    problems.push(`${found.source}: ${certificate.source} is set too; use one of them`);
  return { secret: found.secret };
}

/** @param directory - Holds the files that no setting names. `kontiki/service` reads the same variable. */
function readTls(
  files: Readonly<Record<CertificateFile, Found | undefined>>,
  directory: Found | undefined,
  env: CliEnvironment,
  problems: string[],
): TlsOptions | undefined {
  if (directory === undefined) {
    const missing = Object.entries(files).flatMap(([name, file]) =>
      file === undefined ? [`--${name}`] : [],
    );
    if (missing.length === 3) return undefined;
    if (missing.length > 0)
      problems.push(`TLS needs --ca, --cert and --key, but found no ${missing.join(' and no ')}`);
  }
  const find = (name: CertificateFile): Found | undefined => {
    if (files[name] !== undefined || directory === undefined) return files[name];
    const path = findCertificateFile(directory, name, holderOf(directory), problems);
    return path === null ? undefined : { ...directory, value: path };
  };
  const read = (file: Found | undefined): string => (file && readFile(file, env, problems)) ?? '';
  const [ca, cert, key] = [find('ca'), find('cert'), find('key')];
  const tls = { ca: read(ca), cert: read(cert), key: read(key) };
  const problem = key && encryptedKeyProblem(key.value, tls.key);
  if (problem) problems.push(`${key.source}: ${problem}`);
  return tls;
}

/** The machine of a client instance has only the client's key, which is enough for keys, locks, jobs and SQL. */
function holderOf({ value }: Found): 'admin' | 'client' {
  const has = (name: string): boolean => existsSync(join(value, name));
  return has('client.key') && !has('admin.key') && !has('tls.key') ? 'client' : 'admin';
}

function readFile(
  { value, source }: Found,
  env: CliEnvironment,
  problems: string[],
  bytesMax?: number,
): string | null {
  try {
    return env.readText(value, 'text', bytesMax);
  } catch (error) {
    if (!(error instanceof FileRefused)) throw error;
    problems.push(`${source}: ${error.message}`);
    return null;
  }
}
