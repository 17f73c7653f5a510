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

export const checkHistory = {
  name: 'check-history',
  description: 'Check that the recorded calls of any system are linearizable.',
  parameters: {
    '<file>': 'the calls, with one JSON object on each line',
    '--model <model>': {
      help: '`registers`, or a module that exports { init, step, key }',
      required: true,
    },
    '--report <file>': 'draw the calls of a violation in this HTML file',
    '--steps <n>': 'the most steps of the search for one key (default: 1000000, and 20 for each call)',
  },
  help: `
  kontiki check-history calls.jsonl --model registers
  kontiki check-history calls.jsonl --model queue.mjs --report violation.html

\`call\` and \`return\` are times of one clock, in any unit. A call without an
answer has no \`return\`, and may or may not have taken effect:

  {"input":{"op":"write","key":"x","value":1},"call":1,"return":4}
  {"input":{"op":"cas","key":"x","expected":1,"value":2},"call":5}
  {"input":{"op":"read","key":"x"},"output":2,"call":6,"return":9}

Exit codes:
  0  linearizable
  1  not linearizable
  2  invalid input
  4  undecided`,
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
