import type { Scope } from '../../../lab/kontiki-tests/explore/scope.ts';
import { scopes } from '../../../lab/kontiki-tests/explore/scopes.ts';

/** Returns a shipped scope, with some of its fields replaced. */
export function scopeNamed(name: string, changes: Partial<Scope> = {}): Scope {
  const scope = scopes.find((one) => one.name === name);
  if (scope === undefined) throw new Error(`there is no scope named ${name}`);
  return { ...scope, ...changes };
}
