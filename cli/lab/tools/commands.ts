import type { CommandDefinition } from '../../command.ts';

export const toxiproxy = {
  name: 'toxiproxy',
  description: "Serve Toxiproxy's HTTP API, to inject network faults in any program's tests.",
  parameters: {
    '--host <name>': { help: 'host on which the API listens', default: 'localhost' },
    '--port <n>': { help: 'port on which the API listens; 0 picks a free port', default: '8474' },
    '--config <file>':
      'file with the initial proxies: a JSON list, as for `POST /populate`, in which each may have `toxics`',
    '--seed <n>': 'seed for the random behaviour of injected network faults (toxics)',
  },
  help: `
  kontiki toxiproxy --config proxies.json

If TOXIPROXY_AUTH_TOKEN is set, each request must send it as a bearer token.

Exit codes:
  2    invalid input
  130  stopped with Ctrl-C`,
} as const satisfies CommandDefinition;

export const help = {
  name: 'help',
  description: 'Show help for a command.',
  parameters: {
    '[command...]': 'command name, such as `run` or `member add`',
    '--all': 'list all commands',
  },
  help: `
  kontiki help member add
  kontiki help --all`,
} as const satisfies CommandDefinition;

export const completion = {
  name: 'completion',
  description: 'Print a shell completion script.',
  parameters: {
    '<shell>': 'bash, zsh or fish',
  },
  help: `
Completion works when \`kontiki\` is on the PATH (\`npm install --global\`).
Add the line for your shell to its startup file:

  eval "$(kontiki completion bash)"
  eval "$(kontiki completion zsh)"
  kontiki completion fish | source`,
} as const satisfies CommandDefinition;
