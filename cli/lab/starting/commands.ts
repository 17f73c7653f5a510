import type { CommandDefinition } from '../../command.ts';

export const demo = {
  name: 'demo',
  description: 'Watch three replicas survive a partition and a crash.',
  help: `
The demo narrates one simulated run. To choose the faults, use \`kontiki run\`.

  kontiki demo`,
} as const satisfies CommandDefinition;

export const playground = {
  name: 'playground',
  description: 'Step through a cluster in your browser, running the real Raft core.',
  help: `
You inject each fault by hand. To script them, use \`kontiki run\`.

  kontiki playground`,
} as const satisfies CommandDefinition;

export const init = {
  name: 'init',
  description: 'Create a small working project with three servers and a test.',
  parameters: {
    '[folder]': { help: 'project directory; created if it does not exist', default: '.' },
    '--template <name>': 'typescript (the default), service, counters or coordination',
  },
  help: `
  kontiki init hotel
  kontiki init shop --template service

Templates:
  typescript    a hotel from defineStateMachine, with timers and tests
  service       a Fastify service with a job, flags, a lock and container files
  counters      a hand-written state machine, with a fault-injection test
  coordination  a job that runs on one instance at a time, and watched configuration`,
} as const satisfies CommandDefinition;
