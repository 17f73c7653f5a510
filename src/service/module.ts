import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { InvalidOptions } from '../common/errors.ts';
import type { Definition } from '../definition/define.ts';
import { isDefinition } from '../node/base/defined-hooks.ts';
import { codeOf, messageOf } from '../platform/thrown-value.ts';
import type { TlsOptions } from '../transport/index.ts';
import { encryptedKeyProblem } from './inputs/certificate-files.ts';
import type { MemberModule, ServiceGroup, ServiceOptions } from './options.ts';
import type { MemberSettings } from './settings.ts';

/** Loads the application's module on this thread. */
export async function loadModule(settings: MemberSettings, options: ServiceOptions): Promise<MemberModule> {
  if (settings.module === null) return (options.module ?? {}) as MemberModule;
  try {
    const loaded = await load(settings.module);
    return { ...loaded.default, ...loaded };
  } catch (error) {
    throw moduleFailed(error);
  }
}

async function load(url: string): Promise<MemberModule & { readonly default?: MemberModule }> {
  try {
    // Jest refuses `import()`, so only a module that needs it gets it.
    return createRequire(url)(fileURLToPath(url));
  } catch (error) {
    if (codeOf(error) !== 'ERR_REQUIRE_ASYNC_MODULE' && !/top-level await/i.test(messageOf(error)))
      throw error;
    return import(/* webpackIgnore: true */ /* @vite-ignore */ url);
  }
}

/**
 * Returns the URLs of the loaders that the worker must register before it imports the module. Other loaders reach a
 * worker through Node's flags, but tsx registers itself only on the main thread.
 */
export function loadersFor({ module }: MemberSettings): string[] {
  const from = module !== null && /\.[cm]?tsx?$/.test(module) ? findTsx() : null;
  if (from === null) return [];
  // `require` finds the CommonJS builds, one of which fails to register its hooks on Node.js 20.
  const paths = ['tsx/cjs/api', 'tsx/esm/api'].map((name) => createRequire(from).resolve(name));
  return paths.map((path) => pathToFileURL(path.replace(/\.cjs$/, '.mjs')).href);
}

/** If tsx runs this program, returns a file from which it can be resolved. */
function findTsx(): string | null {
  const flags = [...process.execArgv, ...(process.env.NODE_OPTIONS?.split(/\s+/) ?? [])];
  const preloads = flags.map((flag) => flag.replace(/^--\w+=/, ''));
  if (preloads.some((name) => /^tsx(\/esm)?$/.test(name))) return resolve('package.json');
  return preloads.find((name) => /^file:.*\/tsx\/dist\//.test(name)) ?? null;
}

export function moduleFailed(error: unknown): InvalidOptions {
  const advice =
    'module: Node.js cannot load this kind of file; run the program with tsx, or name a compiled file';
  const why = messageOf(error);
  return new InvalidOptions([
    ...(why.includes('ERR_UNKNOWN_FILE_EXTENSION') ? [advice] : []),
    `module: ${why}`,
  ]);
}

/** Replaces a definition in `machine` with the function that a hand-written state machine has there. */
export function withMachineFunction(module: MemberModule): MemberModule {
  const definition = module.machine as unknown as Definition;
  return isDefinition(definition)
    ? { ...module, machine: () => ({ stateMachine: definition.create() }) }
    : module;
}

export function groupsOf(settings: MemberSettings, module: MemberModule): ServiceGroup[] {
  const groups: ServiceGroup[] = ['default'];
  if (settings.sql !== null) groups.push('sql');
  if (module.machine !== undefined) groups.push('machine');
  return groups;
}

export function tlsOf({ certs }: MemberSettings, module: MemberModule): (() => TlsOptions) | undefined {
  if (certs === null) return module.tls;
  if (module.tls !== undefined)
    throw new InvalidOptions([
      'module: it exports `tls`, and KONTIKI_CERTS or `certs` is set too; use one of them',
    ]);
  return () => {
    const key = readFileSync(certs.key);
    const problem = encryptedKeyProblem(certs.key, String(key));
    if (problem !== null)
      throw new Error(
        `${problem}. To keep it encrypted, export \`tls\` from \`module\` instead of setting KONTIKI_CERTS`,
      );
    return { ca: readFileSync(certs.ca), cert: readFileSync(certs.cert), key };
  };
}
