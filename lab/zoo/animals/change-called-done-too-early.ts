import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'change-called-done-too-early',
  description: 'A change of the membership is called done at its first step.',
  source: 'found by review of Kontiki',
  file: 'src/node/requests/membership-requests.js',
  edits: [
    {
      find: '            this.#reportProgress(this.#running.get(keyOf(event.changeId)), event.progress);\n',
      plant: "            this.#onEnded(event.changeId, 'completed', 'soon');\n",
    },
  ],
};
