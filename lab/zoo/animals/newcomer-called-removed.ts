import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'newcomer-called-removed',
  description: 'Whoever is not listed any more takes itself for removed, without a leader that says so.',
  source: 'found by review of Kontiki',
  file: 'src/node/cluster/joining.js',
  edits: [
    {
      find: "(message.answer === 'waiting-for-operator' && wasRemoved(this.#state))",
      plant: '(wasRemoved(this.#state))',
    },
  ],
};
