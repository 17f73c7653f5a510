import type { Feature, Situations } from '../contract.ts';
import { findConflicts } from './conflicts.ts';
import { generateService, generateServiceWrites } from './generate.ts';
import { serviceParts } from './parts/list.ts';
import { Services } from './services.ts';
import { service, steps } from './settings.ts';

/**
 * `workload.service` and `deploy` steps: real services with SQL and jobs.
 * See docs/internals/lab-features.md#services.
 */
export const serviceFeature: Feature = {
  name: 'service',
  settings: {
    workload: { service },
    timeline: steps,
  },
  findConflicts,
  // A service takes over a whole scenario, and has a generator of its own.
  generateLast: (random, document) =>
    random.chance(10) ? { ...generateService(random), name: document.name } : document,
  isUsed: ({ workload }) => 'service' in workload,
  excludes: 'all',
  // A service run costs as much as five others, so this is a third of the processor time.
  focusPerMille: 100,
  situations: withThoseOfParts({
    'src/sqlite/migrations/steps/comparison.js': {
      'a pending migration sorts before an applied one': [
        'this.#replaced = new Set(replaced);',
        'this.matches.some((at) => at > this.pending[0])',
      ],
    },
    'src/sqlite/database/client/plain-writes.js': {
      'a write waits for a transaction': 'for (let attempt = 0; results === null; attempt += 1) {',
    },
  }),
  notOnProcesses: ({ workload }) => ({
    '`workload.service`: no service is started': workload.service !== undefined,
  }),
  simulate: (run) => run.scenario.workload.service && new Services(run, run.scenario.workload.service),
};

/** A service with the ledger, as the guide teaches it: with replicated writes and watches. `serviceFeature` runs it. */
export const serviceWritesFeature: Feature = {
  name: 'service-writes',
  generateAlone: generateServiceWrites,
  isUsed: ({ workload }) => Object(workload.service).replicate === 'writes',
  excludes: 'all',
  situations: {
    'src/service/port-channel.js': {
      'a large message follows a batch': [
        'this.#sentInTurn += 1;',
        'message.length >= LARGE_BYTES && this.#batchBytes > 0',
      ],
    },
    'lab/scenarios/features/service/parts/definition-watches.js': {
      'a watch yields over 16 KiB': 'const { value, padding } = Object(result);',
    },
  },
};

function withThoseOfParts(own: Situations): Situations {
  const all = { ...own };
  for (const { situations = {} } of serviceParts)
    for (const [file, places] of Object.entries(situations)) all[file] = { ...all[file], ...places };
  return all;
}
