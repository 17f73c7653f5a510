// A manifest lists the commands of one version. It is ASCII text: the format of the calls, and then the names in ascending
// order, separated by spaces. The activation of the version carries it, and the state keeps the latest one.
import { FORMAT } from './envelope.ts';
import type { Plan } from './plan.ts';

export function manifestOf({ commands }: Plan, version: number): string {
  const active = [...commands].filter(([, { since, until }]) => version >= since && version < until);
  return [FORMAT, ...active.map(([name]) => name).sort()].join(' ');
}

/**
 * Returns the commands of a manifest from the log.
 *
 * @throws Error if this code cannot run them all. Refusing one instead would erase the commands that were acknowledged.
 */
export function commandsIn(manifest: string, version: number, { commands }: Plan): ReadonlySet<string> {
  const [format, ...names] = manifest.split(' ');
  if (format !== String(FORMAT))
    throw new Error(
      `version ${version} has format ${format} of defineStateMachine, and this Kontiki has format ${FORMAT}`,
    );
  const lacking = names.filter((name) => !commands.has(name));
  if (lacking.length > 0)
    throw new Error(
      `this code lacks ${lacking.join(', ')} of the commands of version ${version}. Keep a command until a later version has ` +
        'retired it, and `minVersion` has reached that version',
    );
  return new Set(names);
}
