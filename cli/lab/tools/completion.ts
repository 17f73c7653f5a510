import type { Command } from 'commander';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { shippedScenarios } from '../scenarios/shipped-scenarios.ts';

interface CommandCompletions {
  /** For a nested command, all of its words, such as `member add`. */
  readonly name: string;
  readonly options: readonly string[];
  /** The values that shell completion offers for this command's arguments, in addition to file names. */
  readonly values: readonly string[];
}

const shells: Readonly<Record<string, (commands: readonly CommandCompletions[]) => string>> = {
  bash: bashScript,
  zsh: (commands) => `autoload -U +X bashcompinit && bashcompinit\n${bashScript(commands)}`,
  fish: fishScript,
};

/** `kontiki completion`: prints the completion script for a shell. */
export function completionCommand(shell: string, program: Command, env: CliEnvironment): ExitCode {
  const script = Object.hasOwn(shells, shell) ? shells[shell] : undefined;
  if (script === undefined) {
    env.printError(`found the unknown shell ${shell}, expected one of ${Object.keys(shells).join(', ')}\n`);
    return exitCode.badInput;
  }
  env.print(script(program.commands.flatMap((command) => completionsOf(command))));
  return exitCode.ok;
}

/** Nested commands come before their parent, because the first case that matches wins. */
function completionsOf(command: Command, name = command.name()): CommandCompletions[] {
  const [argument] = command.registeredArguments;
  const children = command.commands;
  return [
    ...children.flatMap((child) => completionsOf(child, `${name} ${child.name()}`)),
    {
      name,
      options: [...command.options.flatMap(({ long }) => long ?? []), '--help'],
      values: argument?.name().startsWith('scenario')
        ? shippedScenarios()
        : children.map((child) => child.name()),
    },
  ];
}

const isTopLevel = (name: string): boolean => !name.includes(' ');

function bashScript(commands: readonly CommandCompletions[]): string {
  const cases = commands.map(
    ({ name, options, values }) => `    '${name} '*) words='${[...options, ...values].join(' ')}' ;;`,
  );
  return `_kontiki() {
  local word=\${COMP_WORDS[COMP_CWORD]} words
  if [ "$COMP_CWORD" = 1 ]; then
    COMPREPLY=($(compgen -W '${commands
      .map(({ name }) => name)
      .filter(isTopLevel)
      .join(' ')}' -- "$word"))
    return
  fi
  case "\${COMP_WORDS[1]} \${COMP_WORDS[2]} " in
${cases.join('\n')}
  esac
  COMPREPLY=($(compgen -W "$words" -- "$word") $(compgen -f -- "$word"))
}
complete -o filenames -F _kontiki kontiki
`;
}

function fishScript(commands: readonly CommandCompletions[]): string {
  const lines = commands.flatMap(({ name, options, values }) => {
    const conditions = name.split(' ').map((word) => `__fish_seen_subcommand_from ${word}`);
    const complete = `complete -c kontiki -n '${conditions.join('; and ')}'`;
    return [
      ...(isTopLevel(name) ? [`complete -c kontiki -n __fish_use_subcommand -f -a ${name}`] : []),
      ...options.map((option) => `${complete} -l ${option.slice(2)}`),
      ...(values.length === 0 ? [] : [`${complete} -a '${values.join(' ')}'`]),
    ];
  });
  return `${lines.join('\n')}\n`;
}
