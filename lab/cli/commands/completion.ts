import type { Cli } from '../cli.ts';

export function registerCompletion(cli: Cli): void {
  const command = cli
    .command('completion')
    .description('Print a shell completion script.')
    .argument('<shell>', 'bash, zsh or fish')
    .addHelpText('after', COMPLETION_HELP)
    .action(async (shell: string) => {
      const { completionCommand } = await import('../tools/completion.ts');
      cli.exitWith(completionCommand(shell, command.parent ?? command, cli.env));
    });
}

const COMPLETION_HELP = `
Completion works when \`kontiki\` is on the PATH (\`npm install --global\`).
Add the line for your shell to its startup file:

  eval "$(kontiki completion bash)"
  eval "$(kontiki completion zsh)"
  kontiki completion fish | source`;
