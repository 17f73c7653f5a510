import type { Contradiction, PartialScenario } from '../../../model/scenario/checks/partial-scenario.ts';
import { duration, flag, integer, keyword, section } from '../../../model/scenario/settings.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import { hasStep, type ScenarioDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import type { Feature } from '../contract.ts';
import { withUpgrades } from '../upgrades/generate.ts';
import { hasOperator, SimulatedLedger } from './simulated-ledger.ts';

/** The shares of scenarios, in thousandths: of those with a deploy, and of the others. Half of the latter then get one. */
const PER_MILLE = { withDeploy: 350, others: 40 };
/** The share of the ledger's scenarios whose lists and answers can exceed a weight limit, and that limit. */
const LIMITED = { perMille: 300, weight: '12KiB' };

const definition = section({
  'keys-last': duration({ positive: true }).prefault('1s').describe('The option `idempotencyMs`.'),
  'tree-entries': integer(3, 64)
    .optional()
    .describe("The most entries in a node of the tables' trees. Default: 64, as in production."),
  replicate: keyword(['commands', 'writes', 'changeover'])
    .optional()
    .describe(
      'The option `replicate`. With `changeover`, only code with a later version than the first has `writes`. Default: `commands`.',
    ),
  watches: flag()
    .optional()
    .describe('Whether members and clients watch queries of the ledger. Default: false.'),
  'schemas-take': duration({ positive: true })
    .optional()
    .describe('The longest time that an asynchronous schema takes on a leader. Default: no time.'),
  'new-clients': flag()
    .optional()
    .describe(
      'Whether clients keep connecting, and at once read a query that only some members have. It needs `workload.outside`. Default: false.',
    ),
})
  .transform(
    ({
      'keys-last': idempotencyMs,
      'tree-entries': treeEntriesMax,
      'new-clients': newClients,
      'schemas-take': schemaMsMax,
      ...rest
    }) => ({
      idempotencyMs,
      treeEntriesMax,
      ...(newClients && { newClients }),
      ...(schemaMsMax !== undefined && { schemaMsMax }),
      ...rest,
    }),
  )
  .optional()
  .describe(
    'Runs a ledger from `defineStateMachine` in the first group, beside the key-value workload. `upgrade` steps deploy its versions.',
  );

/** `workload.definition`. See docs/internals/lab-features.md#upgrades. */
export const definitionFeature: Feature = {
  name: 'definition',
  settings: { workload: { definition } },
  findConflicts,
  generate,
  isUsed: ({ workload }) => 'definition' in workload,
  excludes: ['timers', 'stamps', 'persistence', 'coordination', 'progress'],
  focusPerMille: 30,
  situations: {
    'src/definition/tables/database.js': {
      'a refusal undoes several writes': ['this.#takeBack(undo.splice(kept));', 'undo.length > kept + 1'],
      'a migration converts a row': 'yield readRow(this.shared, row);',
    },
    'src/definition/tables/read-limits.js': {
      "a query's list exceeds the weight limit": 'throw context.query.failure;',
      'an answer is weighed': "const remedy = 'Return fewer rows",
    },
    'src/definition/tables/scans.js': { 'a scan yields a row': 'this.#context.rowsRead += 1;' },
    'src/definition/tables/tree.js': {
      'a tree gets a third level': ['this.#split(root, 0, key);', 'this.#height > 1'],
      'a tree loses a level': 'this.#height -= 1;',
    },
    'src/definition/replica/handlers/idempotency.js': {
      'a retry gets a recorded refusal': ['return settle(outcome);', 'outcome[0] === 0'],
      'a timer deletes expired records': [
        'this.#timer.clear(this.#database.undo);',
        'this.#records.size > 0',
      ],
    },
    'src/definition/tables/snapshot.js': {
      'idempotency records are restored': ['this.#left = size;', "name === '#calls'"],
    },
  },
  notOnProcesses: ({ workload }) => ({
    '`workload.definition`: no ledger runs': workload.definition !== undefined,
  }),
  simulate(run) {
    const spec = run.scenario.workload.definition;
    let ledger: SimulatedLedger | undefined;
    return (
      spec && {
        onProcessStart: () => (hasOperator(run) ? { serveAdmin: { insecure: true } } : undefined),
        drive(group) {
          if (group.name !== firstGroup) return undefined;
          ledger = new SimulatedLedger(spec, run, group);
          return ledger;
        },
        sample: () => ledger?.sample(),
      }
    );
  },
};

function generate(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, workload } = document;
  const hasDeploy = hasStep(document, 'upgrade');
  if (otherMachinesIn(cluster, workload).length > 0) return document;
  if (!random.chance(hasDeploy ? PER_MILLE.withDeploy : PER_MILLE.others)) return document;
  let deployed = document;
  if (!hasDeploy && random.chance(500))
    while (deployed === document) deployed = withUpgrades(random, document);
  const settings = {
    'keys-last': pick(random, ['200ms', '1s', '2s']),
    'tree-entries': pick(random, [3, 3, 4, 8, 64]),
  };
  const limits = { ...Object(deployed.cluster.limits), 'request-weight': LIMITED.weight };
  return {
    ...deployed,
    cluster: { ...deployed.cluster, ...(random.chance(LIMITED.perMille) && { limits }) },
    workload: { ...deployed.workload, definition: settings },
  };
}

function findConflicts({ written: { cluster, workload } }: PartialScenario): Contradiction[] {
  const paths = workload.definition === undefined ? [] : otherMachinesIn(cluster, workload);
  const conflicts = paths.map((path) => ({ path, expected: 'this only without `workload.definition`' }));
  const { definition, outside = 'none' } = Object(workload);
  if (Object(definition)['new-clients'] === true && outside === 'none')
    conflicts.push({
      path: ['workload', 'definition', 'new-clients'],
      expected: 'this only with `workload.outside`',
    });
  return conflicts;
}

/** Returns the settings that replace the state machine, or give it timers or stamps of its own. */
function otherMachinesIn(cluster: object, workload: object): string[][] {
  const paths = [
    ['cluster', 'persistence'],
    ['cluster', 'hooks', 'refused-timers'],
    ['cluster', 'hooks', 'stamps'],
    ['workload', 'coordination'],
  ];
  return paths.filter(
    (path) => path.reduce((at, key) => Object(at)[key], { cluster, workload }) !== undefined,
  );
}
