import type { Command } from 'commander';
import { type IgnoredOptions, warnOfIgnoredOptions } from './ignored-options.ts';

/**
 * The syntax and help of a subcommand. Definitions are plain data, kept apart from the code that runs them, so
 * that `kontiki --help` does not load the scenario parser or the simulator.
 */
export interface CommandDefinition {
  /** For a nested command, the words that the user types, such as `member add`. See `addParentCommand`. */
  readonly name: string;
  readonly description: string;
  readonly usage?: string;
  /**
   * The positional arguments and options, keyed by their commander syntax, such as `<files...>`, `--seed <n>`
   * or `--no-shrink`. A string value is the help text.
   */
  readonly parameters?: Readonly<Record<string, string | Parameter>>;
  /** Whether unknown options are passed on as positional arguments instead of being refused. */
  readonly allowsUnknownOptions?: true;
  /** Whether the last value of a repeated option counts, so that a caller can override a script's options. */
  readonly lastValueWins?: true;
  /** The options that have no effect in some mode of the command. Each causes a warning if it is given there. */
  readonly ignores?: readonly IgnoredOptions[];
  /** The help text that follows the list of options. */
  readonly help?: string;
}

interface Parameter {
  readonly help: string;
  readonly default?: string;
  /** Whether the option must be given. */
  readonly required?: true;
  /** Whether the option may be given more than once. Its value is then a list. */
  readonly repeats?: true;
}

/**
 * The unvalidated arguments of a command, derived from its definition. For example, `<files...>` becomes
 * `files: readonly string[]`, `--seed <n>` becomes `seed?: string`, `--no-shrink` becomes `shrink?: boolean`,
 * and `--fail-fast` becomes `failFast?: boolean`.
 */
export type ArgumentsOf<Definition extends CommandDefinition, P = Definition['parameters']> = {
  readonly [S in keyof P as NameOf<S>]?: ValueOf<S, P[S]> | undefined;
} & { readonly [S in keyof P as [S, P[S]] extends AlwaysSet ? NameOf<S> : never]: ValueOf<S, P[S]> };

type AlwaysSet =
  [`<${string}>` | `[${string}...]`, unknown] | [unknown, { default: string } | { required: true }];

type NameOf<Syntax> = Syntax extends `--no-${infer Rest}`
  ? CamelCase<NameOf<Rest>>
  : Syntax extends `--${infer Rest}`
    ? CamelCase<NameOf<Rest>>
    : Syntax extends `${'<' | '['}${infer Rest}`
      ? NameOf<Rest>
      : Syntax extends `${infer Name} ${string}`
        ? Name
        : Syntax extends `${infer Rest}${'>' | ']' | '...'}`
          ? NameOf<Rest>
          : Syntax;

type CamelCase<Name> = Name extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest> & string>}`
  : Name;

type ValueOf<Syntax, P> = [Syntax, P] extends
  | [`${string}...${string}`, unknown]
  | [unknown, { repeats: true }]
  ? readonly string[]
  : Syntax extends `${string}${'>' | ']'}`
    ? string
    : boolean;

const UNSET = 'Is a shell variable in the command unset?';

/** Adds a subcommand to the program. `action` receives its positional arguments and options by name. */
export function addCommand<Definition extends CommandDefinition>(
  program: Command,
  definition: Definition,
  action: (args: ArgumentsOf<Definition>) => Promise<void>,
): void {
  const command = defineCommand(program, definition);
  command.action(() => {
    for (const [at, argument] of command.registeredArguments.entries()) {
      if ([command.processedArgs[at]].flat().includes(''))
        command.error(`found an empty argument for the ${argument.name()} of ${definition.name}. ${UNSET}`);
    }
    warnOfIgnoredOptions(definition.ignores ?? [], (name) => isGiven(command, name), {
      printError: (text) => command.configureOutput().writeErr?.(text),
    });
    const positionals = command.registeredArguments.map((one, at) => [one.name(), command.processedArgs[at]]);
    return action({ ...command.opts(), ...Object.fromEntries(positionals) });
  });
}

/** Returns whether the user has typed an option, such as `--out`. Its default does not count. */
function isGiven(command: Command, name: string): boolean {
  return command.options.some(
    (option) => option.long === name && command.getOptionValueSource(option.attributeName()) === 'cli',
  );
}

/** Adds a command that only has subcommands, such as `member`. Add it before them. */
export function addParentCommand(program: Command, definition: CommandDefinition): void {
  defineCommand(program, definition).helpCommand(false);
}

/** Returns the command that the given words name, such as `['member', 'add']`. */
export function findCommand(program: Command, words: readonly string[]): Command | undefined {
  return words.reduce<Command | undefined>(
    (parent, word) => parent?.commands.find((command) => command.name() === word),
    program,
  );
}

function defineCommand(program: Command, definition: CommandDefinition): Command {
  const { name, description, usage, parameters = {}, allowsUnknownOptions = false, help } = definition;
  const words = name.split(' ');
  const parent = findCommand(program, words.slice(0, -1));
  if (parent === undefined) throw new Error(`the command "${name}" was added before its parent`);
  const command = parent
    .command(words.at(-1) ?? name)
    .description(description)
    .allowUnknownOption(allowsUnknownOptions)
    .showHelpAfterError(`See \`kontiki ${name} --help\` for usage.`);
  if (usage !== undefined) command.usage(usage);
  if (help !== undefined) command.addHelpText('after', help);
  for (const [syntax, parameter] of Object.entries(parameters)) {
    addParameter(
      command,
      syntax,
      typeof parameter === 'string' ? { help: parameter } : parameter,
      definition,
    );
  }
  return command;
}

function addParameter(
  command: Command,
  syntax: string,
  parameter: Parameter,
  { lastValueWins }: CommandDefinition,
): void {
  if (!syntax.startsWith('--')) {
    command.argument(syntax, parameter.help, parameter.default);
    return;
  }
  const option = command.createOption(syntax, parameter.help).default(parameter.default);
  if (parameter.required) option.makeOptionMandatory();
  if (option.required || option.optional) {
    option.argParser((text, previous: string | readonly string[] | undefined) => {
      if (text === '') command.error(`found an empty argument after ${option.long}. ${UNSET}`);
      if (command.options.some(({ long }) => long === text.split('=')[0]))
        command.error(`found ${text} after ${option.long}, expected a value. ${UNSET}`);
      if (parameter.repeats) return [...(previous ?? []), text];
      if (
        !lastValueWins &&
        command.getOptionValueSource(option.attributeName()) === 'cli' &&
        previous !== text
      )
        command.error(`found ${option.long} twice with different values, expected it once`);
      return text;
    });
  }
  command.addOption(option);
}
