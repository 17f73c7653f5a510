// A manifest lists the commands of one version. It is ASCII text: the format of the calls, and then the names
// in ascending order, separated by spaces. The activation of the version carries it, and the state keeps the
// latest one.
import { FORMAT } from '../../base/envelope.ts';
import type { Plan } from '../../declaration/plan.ts';

export function manifestOf(plan: Plan, version: number): string {
  return [FORMAT, ...namesIn(plan, version).sort()].join(' ');
}

/**
 * Returns the commands of a manifest from the log.
 *
 * @throws Error if this code cannot run them all. Refusing one instead would erase the commands that were
 *   acknowledged.
 */
export function commandsIn(manifest: string, version: number, plan: Plan): ReadonlySet<string> {
  const [format, ...names] = manifest.split(' ');
  if (format !== String(FORMAT))
    throw new Error(
      `version ${version} has format ${format} of defineStateMachine, which needs a later release of Kontiki`,
    );
  const lacking = names.filter((name) => !plan.commands.has(name));
  if (lacking.length > 0)
    throw new Error(
      `this code lacks ${lacking.join(', ')} of the commands of version ${version}. Keep a command until a later version has ` +
        'retired it, and `minVersion` has reached that version',
    );
  const recorded = new Set(names);
  warnOfUnlisted(recorded, version, plan);
  return recorded;
}

/**
 * Reports the commands that this code has, but can never run. The first member of a deploy then shows the
 * mistake.
 */
function warnOfUnlisted(recorded: ReadonlySet<string>, version: number, plan: Plan): void {
  const unlisted =
    version < plan.versions.max ? [] : namesIn(plan, version).filter((name) => !recorded.has(name));
  if (unlisted.length === 0) return;
  process.emitWarning(
    `the active version ${version} has no command ${unlisted.join(', ')}, so every call is refused. ` +
      `List new commands in \`versions: { ${version + 1}: { commands } }\``,
    { type: 'KontikiWarning', code: 'KONTIKI_COMMAND_UNLISTED' },
  );
}

function namesIn({ commands }: Plan, version: number): string[] {
  return [...commands]
    .filter(([, { since, until }]) => version >= since && version < until)
    .map(([name]) => name);
}
