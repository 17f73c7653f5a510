// The refusals that a defined state machine makes by itself. Sessions and idempotency records store them, so
// their messages and details are part of the format (test/definition/golden.json). They may depend only on
// the log: not on the name of a class, which a bundler can change, nor on `util.inspect` or Unicode tables,
// which differ between Node.js versions.
import { CommandRefused } from '../../common/errors.ts';

export type Path = readonly (string | number)[];

export type Refusal = Pick<CommandRefused, 'message' | 'details'>;

const STEPS_SHOWN = 10;
const CHARACTERS_SHOWN = 64;

/** @param field - The path of the value, such as `bookings.guests[0]`. */
export function invalidValue(field: string, problem: string): CommandRefused {
  return new CommandRefused(`${field} ${problem}`, { reason: 'invalid-value', field });
}

export function unknownCommand(name: string, version: number): CommandRefused {
  return new CommandRefused(
    `version ${version} has no command ${name}. If it is new, list it under a later version, as in ` +
      `\`versions: { ${version + 1}: { commands: ['${name}'] } }\`, deploy that to every member, and activate the version`,
    { reason: 'unknown-command' },
  );
}

/** Only the leader's failures and a caller use this text, so it is not part of the format. */
export function inactiveCommand(name: string, active: number, since: number): string {
  return `version ${active} has no command ${name}. Version ${since} adds it, so deploy that to every member, and run \`kontiki upgrade ${since}\``;
}

export function unknownQuery(name: string): CommandRefused {
  return new CommandRefused(`this replica has no query ${name}. If it is new, deploy it to every member`, {
    reason: 'unknown-query',
  });
}

/** The message leaves out the key, because a caller may have no right to see it. */
export function duplicateKey(table: string, index: string): CommandRefused {
  return new CommandRefused(`another row has this key in the unique index ${table}.${index}`, {
    reason: 'duplicate-key',
    table,
    index,
  });
}

/** Whether Kontiki has raised this refusal in a handler, for a use of a table or of `meta`. */
export function isRefusalOfTables({ details }: CommandRefused): boolean {
  return ['invalid-value', 'duplicate-key'].includes(Object(details).reason);
}

/** With replayed commands, this is also the refusal of a date. */
export function invalidDelay(timer: string): CommandRefused {
  return invalidValue(`${timer}.delayMs`, 'must be a number of milliseconds');
}

/** Explains an `invalidDelay`. The caller must not store the result, because its message is not part of the format. */
export function withDateAdvice(refusal: CommandRefused): CommandRefused {
  const timer = String(Object(refusal.details).field).replace(/\.delayMs$/, '');
  if (!isSame(refusal, invalidDelay(timer))) return refusal;
  const message = `${refusal.message}. A Date needs \`replicate: 'writes'\` to be active`;
  return Object.assign(new CommandRefused(message, refusal.details), { cause: refusal });
}

export function keyReused(): CommandRefused {
  return new CommandRefused('the idempotency key was already used for another command or input', {
    reason: 'key-reused',
  });
}

export function malformedCall(): CommandRefused {
  return new CommandRefused(
    'this state machine takes only the calls of bind(), from a release of Kontiki that the replicas support',
    { reason: 'malformed' },
  );
}

export function isMalformedCall(refusal: Refusal): boolean {
  return isSame(refusal, malformedCall());
}

/** Returns the version that lacks the command, or null for any other refusal. Only the stored message has that number. */
export function versionLacking(name: string, refusal: Refusal): number | null {
  const version = Number(/\d+/.exec(refusal.message));
  return isSame(refusal, unknownCommand(name, version)) ? version : null;
}

/** A handler's own refusal may have any reason, so the message must be equal too. It is part of the format, and cannot be reworded. */
function isSame({ message, details }: Refusal, own: CommandRefused): boolean {
  return Object(details).reason === Object(own.details).reason && message === own.message;
}

/** A call of this release that is malformed in every format has a user or a lease, which replicas that replay commands do not take. */
export function withModeAdvice(refusal: CommandRefused): CommandRefused {
  if (!isMalformedCall(refusal)) return refusal;
  const message =
    "users, leases and queues need `replicate: 'writes'`, which `kontiki upgrade` activates once every member has it";
  return Object.assign(new CommandRefused(message, refusal.details), { cause: refusal });
}

/** Returns the path of a part of the value `root` in JavaScript syntax, shortened if it is long. */
export function fieldOf(root: string, path: Path): string {
  const steps = path.slice(0, STEPS_SHOWN).map((step) => {
    if (typeof step === 'number') return `[${step}]`;
    const name = step.slice(0, CHARACTERS_SHOWN);
    return /^[A-Za-z_$][\w$]*$/.test(name) ? `.${name}` : `[${JSON.stringify(name)}]`;
  });
  return `${root}${steps.join('')}${path.length > STEPS_SHOWN ? '...' : ''}`;
}
