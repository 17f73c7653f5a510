import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { InvalidOptions } from '../../common/errors.ts';
import type { Definition } from '../../definition/define.ts';
import { isDefinition } from '../../definition/replica/plugin/internals.ts';
import { codeOf, messageOf } from '../../platform/thrown-value.ts';
import { formatValue } from '../../raft/option-validation.ts';
import type { MemberModule, ServiceGroup, ServiceOptions } from '../options.ts';
import type { MemberSettings } from '../settings.ts';

/** Loads the application's module on this thread. */
export async function loadModule(settings: MemberSettings, options: ServiceOptions): Promise<MemberModule> {
  if (settings.module === null) return (options.module ?? {}) as MemberModule;
  // A bundler can turn `new URL('counter.js', import.meta.url)` into the address of an asset.
  if (!settings.module.startsWith('file:'))
    throw new InvalidOptions([
      LOADING_ADVICE,
      `module: expected the URL of a file, found ${formatValue(settings.module)}`,
    ]);
  try {
    const loaded = await load(settings.module);
    return { ...loaded.default, ...loaded };
  } catch (error) {
    throw moduleFailed(error);
  }
}

async function load(url: string): Promise<MemberModule & { readonly default?: MemberModule }> {
  try {
    // The transforms of ts-node apply only to `require`, which fails for a module with a top-level `await`.
    return createRequire(url)(fileURLToPath(url));
  } catch (error) {
    if (codeOf(error) !== 'ERR_REQUIRE_ASYNC_MODULE' && !/top-level await/i.test(messageOf(error)))
      throw error;
    return import(/* webpackIgnore: true */ /* @vite-ignore */ url);
  }
}

/** The codes and names of the errors in resolving or parsing a module, as opposed to those that its own code throws. */
const NOT_LOADABLE =
  /MODULE_NOT_FOUND$|^ERR_(UNKNOWN_(FILE|MODULE)|UNSUPPORTED|PACKAGE|IMPORT|REQUIRE_ESM|INVALID_(MODULE|TYPESCRIPT))|^(Syntax|Transform)Error$/;
/** A module that parses its settings with `JSON.parse` can throw a SyntaxError of its own. */
const INVALID_JSON = /is not valid JSON|JSON at position|end of JSON input/;
const LOADING_ADVICE =
  'module: Node.js loads this file without your framework, bundler or test runner. If the path is right, import the ' +
  'definition and call `start({ module: { machine } })`. To keep the worker thread, name a compiled file, or run the program with tsx';

/** @param error - The error of the import, or the worker's report of it, which has its code or name as `kind`. */
export function moduleFailed(error: unknown): InvalidOptions {
  const { kind, code, name } = Object(error);
  const needsAdvice = NOT_LOADABLE.test(String(kind ?? code ?? name)) && !INVALID_JSON.test(messageOf(error));
  return new InvalidOptions([...(needsAdvice ? [LOADING_ADVICE] : []), `module: ${messageOf(error)}`]);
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
