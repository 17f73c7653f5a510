// The service finds a module's exports by their names, so it would start without a state machine that has another name.
import { InvalidOptions } from '../../common/errors.ts';
import { isDefinition } from '../../definition/replica/plugin/internals.ts';
import type { MemberModule } from '../options.ts';

const HOOKS = ['machine', 'node', 'tls'] as const;
const KNOWN: readonly (keyof MemberModule)[] = [...HOOKS, 'codecs', 'allowClientBackups'];
const EXPECTED =
  'module: expected it to export at least one of the functions `machine`, `node` and `tls`, or a definition as `machine`';

/**
 * Checks the module of a member, whose `machine` must already be a function.
 *
 * @param isFile - An object may lack all hooks, because a program can leave them out under some condition.
 * @throws InvalidOptions
 */
export function checkHooks(module: MemberModule, isFile: boolean): void {
  const hooks = HOOKS.map((name) => module[name]).filter((hook) => hook !== undefined);
  if ((isFile && hooks.length === 0) || hooks.some((hook) => typeof hook !== 'function'))
    throw refusalOf(module);
}

/**
 * Checks the module of any instance for a state machine under another name, and warns of it if the module has other uses.
 *
 * @throws InvalidOptions if the module has exports, and the service would use none of them.
 */
export function checkNames(module: MemberModule, warn: (message: string) => void): void {
  const hasKnownExport = KNOWN.some((name) => name in module);
  if (!hasKnownExport && Object.values(module).some((value) => value !== undefined)) throw refusalOf(module);
  const advice = adviceFor(module);
  if (advice !== null) warn(`module: the service runs without your state machine. ${advice}`);
}

function refusalOf(module: MemberModule): InvalidOptions {
  const advice = adviceFor(module);
  return new InvalidOptions([advice === null ? EXPECTED : `${EXPECTED}. ${advice}`]);
}

/** Returns null unless the module has a definition that the service would ignore. */
function adviceFor(module: MemberModule): string | null {
  if (module.machine !== undefined) return null;
  const [name] = Object.entries(module).find(([, value]) => isDefinition(value)) ?? [];
  if (name !== undefined) return `It exports a definition as \`${name}\`: export that as \`machine\``;
  return isDefinition(module) ? 'It is a definition itself: pass `{ machine: definition }`' : null;
}
