import { hasFault, isRedundant } from '../../../model/scenario/fault-traits.ts';
import type { Fault } from '../../../model/scenario/scenario.ts';
import { flag, section, selector } from '../../../model/scenario/settings.ts';
import { hasStep, type StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import { generateForgottenBoot, generateOldVolume } from '../../generators/generate-loss.ts';
import type { Feature } from '../contract.ts';
import { OldVolumes } from './old-volumes.ts';

const OLD_VOLUME_PER_MILLE = 50;
const FORGOTTEN_BOOT_PER_MILLE = 400;

const oldVolume = section({
  on: selector.describe('The machines whose disks are copied.'),
  again: flag()
    .default(false)
    .describe("Reuses the copy from the machine's previous `old-volume` step, if there is one."),
})
  .transform((given): Fault => ({ kind: 'old-volume', ...given }))
  .describe(
    'Copies the disk of a running machine. When the step ends, the machine crashes, and restarts from that copy once the other voters hold all that it acknowledged. Only in the simulator.',
  );

/** The `old-volume` fault: a machine is put back to an earlier copy of its disk. */
export const volumesFeature: Feature = {
  name: 'old-volume',
  settings: { timeline: { 'old-volume': oldVolume.optional() } },
  generate(random, document) {
    const { cluster, duration, timeline } = document;
    if (cluster.replicas < 3 || 'spares' in cluster || !random.chance(OLD_VOLUME_PER_MILLE)) return document;
    const on = pick(random, ['n1', 'n2', 'n3']);
    // Other faults would excuse the lack of a leader, or make the third member forget too.
    if (cluster.replicas === 3 && random.chance(FORGOTTEN_BOOT_PER_MILLE))
      return {
        ...document,
        timeline: generateForgottenBoot(random, on, on === 'n2' ? 'n3' : 'n2', duration),
      };
    const steps = generateOldVolume(random, on, duration);
    return { ...document, timeline: [...steps, ...timeline.map(withHarmlessRot)] };
  },
  isUsed: (document) => hasStep(document, 'old-volume'),
  // A server that has forgotten a membership change can vote by an outdated configuration, which Raft does not tolerate.
  excludes: ['membership'],
  situations: {
    'lab/scenarios/features/volumes/old-volumes.js': {
      'a machine starts from an old copy': 'cluster.rollBack(id, disk);',
    },
    'src/raft/replication/boots.js': {
      'a replica learns a boot number from a third member':
        'raiseBoot(state, replica, known?.heardAt ?? null);',
    },
    'src/raft/replication/rollback-detection.js': {
      'a leader detects a rollback': 'export function sendRollbackNotice(',
    },
  },
  notOnProcesses: (scenario) => ({
    '`old-volume` steps: they are skipped': hasFault(scenario, 'old-volume'),
  }),
  simulate: (run) => (hasFault(run.scenario, 'old-volume') ? new OldVolumes(run) : undefined),
};

/** The fault model allows one loss of data in a run. Beside an old volume, it would therefore drop nearly all other rot. */
function withHarmlessRot(step: StepDocument): StepDocument {
  const disk = Object(step.fault.disk);
  if (!('rot' in disk) || isRedundant(disk.rot)) return step;
  return { ...step, fault: { ...step.fault, disk: { ...disk, rot: 'hard-state-copy', places: 1 } } };
}
