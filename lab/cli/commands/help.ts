import type { Cli } from '../cli.ts';

export function registerHelp(cli: Cli): void {
  const help = cli
    .command('help')
    .description('Show help for a command.')
    .argument('[command]', 'command name; omit it to list all commands')
    .action((name?: string) => {
      const program = help.parent ?? help;
      const command = name === undefined ? program : program.commands.find((one) => one.name() === name);
      if (command === undefined) return program.error(`error: unknown command '${name}'`);
      command.outputHelp();
    });
}
