import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import { hasStep, type ScenarioDocument, type StepDocument } from '../../../generators/document.ts';
import { pick } from '../../../generators/families.ts';
import type { Feature } from '../../contract.ts';

/** The shares, in thousandths, of the ledger's scenarios in this mode, of those with a deploy that change to it, and of those that get a weight limit here. */
const PER_MILLE = { writes: 500, changeover: 450, weightLimit: 100 };
/** Only the handlers that are drawn to exceed this weight do so. A migration's largest row weighs 67 KiB. */
const WEIGHT_LIMIT = '80KiB';

/** Draws `workload.definition.replicate`, which `definitionFeature` runs. See docs/internals/lab-features.md#replicated-writes. */
export const writesFeature: Feature = {
  name: 'writes',
  needs: 'definition',
  vary,
  isUsed: ({ workload }) => 'replicate' in Object(workload.definition),
  isVariant: true,
  companions: ['sessions', 'clients', 'membership', 'hosts', 'consistency', 'watches'],
  situations: {
    'src/definition/replica/plugin/leader/evaluator.js': {
      'a draft is copied in several slices': 'this.#isCopying = true;',
      'a draft reaches its size limit': ['if (this.#isCopying ||', 'this.#draft !== null'],
    },
    'src/definition/replica/plugin/leader/draft-state.js': {
      'a date is over a second late': ['return { name: dates.nextDatedTimer()', 'lateMs > 1000'],
      'a draft skips a command of a session': ["if (verdict.kind !== 'execute'", "record.kind === 'command'"],
    },
    'src/definition/replica/plugin/leader/member-shares.js': {
      'a forwarded batch takes more than two slices': 'if (hasMore)',
    },
    'src/definition/replica/writes/draft.js': {
      'a timer fails': 'const failure = asError(thrown);',
      "the leader's code lacks a command": 'if (command === undefined)',
    },
    'src/definition/tables/row-limits.js': {
      'a handler exceeds the weight limit': 'throw shared.writeFailure;',
    },
    'src/definition/tables/read-limits.js': {
      "a handler's list exceeds the weight limit": 'throw context.writeFailure;',
    },
    'src/definition/tables/indexes.js': {
      'a unique index refuses a row': 'if (isTaken(entries, entry, rowKey))',
      'a unique index takes a duplicate from the log': 'content.duplicates += change;',
    },
    'src/definition/tables/key-checks.js': {
      'a call misses a row whose key function has changed': 'return changedKey;',
      'a key misses only by its type': 'return mistypedKey;',
    },
    'src/definition/tables/cursor.js': {
      'cursors become encrypted after a changeover': [
        'this.#store.put([current?.secret',
        "forms !== 'encrypted'",
      ],
    },
    'src/definition/replica/admin/corrections.js': {
      'a row changes before its correction is confirmed': 'if (isChange &&',
    },
    'src/definition/replica/admin/imports.js': {
      'an import adds a row': 'this.counts.added += 1;',
      'an import stops within its batch': ['if (batch.taken === 0', 'batch.taken > 0'],
    },
    'src/definition/replica/writes/row-writes.js': {
      'an entry is applied in several slices': 'if (pause !== undefined)',
    },
    'src/node/sessions/encoded-result.js': {
      'a caller gets a result that has stayed encoded': 'return bytesOfKept(this.answer.bytes);',
    },
    'src/definition/replica/writes/logged-migrations.js': {
      "a migration's writes are applied": 'group.push(bytes.subarray(1));',
      'a migration sets a timer': 'this.#dates.set(name, dateMs);',
    },
    'lab/scenarios/features/definition/writes/checked-writes.js': {
      'writes are applied after a changeover': ['const emitted = [];', 'this.#since > 1'],
    },
  },
};

/** Bursts and short slices are frequent here, because only both together divide a batch. */
function vary(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, workload, timeline, expect } = document;
  if (!('definition' in workload) || !random.chance(PER_MILLE.writes)) return document;
  const changesOver = hasStep(document, 'upgrade') && random.chance(PER_MILLE.changeover);
  const definition = { ...Object(workload.definition), replicate: changesOver ? 'changeover' : 'writes' };
  const hasBursts = !('rate-recovers' in expect) && random.chance(600);
  const limits = Object(cluster.limits);
  const limitsWeight = 'request-weight' in limits || random.chance(PER_MILLE.weightLimit);
  return {
    ...document,
    cluster: {
      ...cluster,
      ...(limitsWeight && { limits: { ...limits, 'request-weight': WEIGHT_LIMIT } }),
      ...(random.chance(600) && { slices: { steps: pick(random, [1, 2, 4]) } }),
    },
    workload: { ...workload, definition, ...(hasBursts && { bursts: { every: '2s' } }) },
    timeline: changesOver && random.chance(600) ? [...earlyRollout(random, document), ...timeline] : timeline,
  };
}

/** Most other rollouts succeed only after the faults, when the ledger gets no more calls. */
function earlyRollout(random: SimulatedRandom, { cluster, duration }: ScenarioDocument): StepDocument[] {
  const version = (Object(cluster.hooks)['first-version'] ?? 1) + 1;
  const activations = Array.from({ length: 3 }, () => ({
    at: random.integer(500, duration * 750),
    fault: { upgrade: { on: 'leader', do: 'activate', version } },
  }));
  return [{ at: 0, fault: { upgrade: { on: 'all', do: 'deploy', version } } }, ...activations];
}
