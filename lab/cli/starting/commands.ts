import type { CommandDefinition } from '../command.ts';

export const demo = {
  name: 'demo',
  description: 'Watch three replicas survive a partition and a crash.',
} as const satisfies CommandDefinition;

export const playground = {
  name: 'playground',
  description: 'Step through a cluster in your browser, running the real Raft core.',
} as const satisfies CommandDefinition;

export const init = {
  name: 'init',
  description: 'Create a small working project: a state machine, three servers and a fault-injection test.',
  parameters: {
    '[folder]': { help: 'project directory; created if it does not exist', default: '.' },
  },
} as const satisfies CommandDefinition;
