import { duration, section } from '../../../model/scenario/settings.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument } from '../../generators/document.ts';
import { electionTimeoutMsOf } from '../../generators/generate-lasting.ts';
import type { Feature } from '../contract.ts';
import { PatientCallers } from './patient-callers.ts';
import { answersWithinMs, timeoutsChecker } from './timeout-causes.ts';

const PATIENT_PER_MILLE = 300;
/** The time that a generated timeout allows for restarts and for catching up. */
const RECOVERY_MS = 10_000;

const patient = section({
  timeout: duration({ positive: true }).describe(
    'Adds callers that wait this long, and whose timeouts need a cause. Only in the simulator.',
  ),
})
  .transform(({ timeout }) => ({ timeoutMs: timeout }))
  .optional()
  .describe('The callers that outwait the faults.');

/** `workload.patient`. See docs/internals/progress.md. */
export const patienceFeature: Feature = {
  name: 'patience',
  settings: { workload: { patient } },
  findConflicts: ({ written: { workload } }) =>
    workload.patient !== undefined && workload.service !== undefined
      ? [{ path: ['workload', 'patient'], expected: 'this only without `workload.service`' }]
      : [],
  vary: withPatientCallers,
  properties: ({ workload }) => ({
    [timeoutsChecker]:
      workload.patient !== undefined &&
      'A patient call times out only after a recent fault or election, or on a member that is unhealthy or behind.',
  }),
  notOnProcesses: ({ workload }) => ({
    '`workload.patient`: no such calls are made': workload.patient !== undefined,
  }),
  simulate: (run) =>
    run.scenario.workload.patient && new PatientCallers(run, run.scenario.workload.patient.timeoutMs),
};

function withPatientCallers(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { workload, network } = document;
  // These scenarios have no capacity or no connection left for further callers.
  const isFull = 'overload' in workload || 'client-connections' in Object(network.tcp);
  if ('service' in workload || isFull || !random.chance(PATIENT_PER_MILLE)) return document;
  const timeoutMs = 1000 * document.duration + RECOVERY_MS + answersWithinMs(electionTimeoutMsOf(document));
  return { ...document, workload: { ...workload, patient: { timeout: `${timeoutMs}ms` } } };
}
