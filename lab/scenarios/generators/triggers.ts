import { type TriggerName, triggers } from '../../model/scenario/scenario.ts';
import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings, StepDocument } from './document.ts';
import { pick } from './families.ts';

/**
 * Makes every fault wait for a trigger that the finished scenario is likely to produce. A fault starts to wait no
 * later than the step that causes its trigger. If there is no such step, it gets another trigger, or none.
 */
export function withLikelyTriggers(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const timed = document.timeline.filter(({ fault }) => !('when' in fault));
  const causes = new Map(
    triggers.map((when) => [when, timed.filter((step) => isCause(step, when, document))]),
  );
  const added: StepDocument[] = [];
  const timeline = document.timeline.map((step): StepDocument => {
    const { when: drawn, every: _, times: __, ...once } = step.fault;
    if (drawn === undefined) return step;
    // Random faults rarely cause these triggers. A scenario with few faults keeps them few, because it checks liveness.
    if (/truncated|received/.test(String(drawn)) && timed.length > 2 && added.length === 0) {
      const isolation = isolateLeader(random, document);
      if (isCause(isolation, drawn as TriggerName, document)) {
        added.push(isolation);
        causes.get(drawn as TriggerName)?.push(isolation);
      }
    }
    const latestMs = document.duration * 1_000 - 2 * snapshotIntervalMs(document);
    const recurs = (when: TriggerName): boolean => /taken|compacted/.test(when) && latestMs > 0;
    const likely = triggers.filter((when) => recurs(when) || causes.get(when)?.length);
    if (likely.length === 0) return { ...step, fault: withoutTrigger(step.fault) };
    const when = likely.find((one) => one === drawn) ?? pick(random, likely);
    const at = Math.min(step.at, Math.floor(causes.get(when)?.pop()?.at ?? latestMs));
    return { ...step, at, fault: { ...(recurs(when) && step.at < latestMs / 2 ? step.fault : once), when } };
  });
  return { ...document, timeline: [...timeline, ...added] };
}

function isolateLeader(random: SimulatedRandom, document: ScenarioDocument): StepDocument {
  const forMs = 2 * electionMsOf(document);
  const at = random.integer(0, Math.max(1, document.duration * 1_000 - 2 * forMs));
  return { at, for: forMs, fault: { burst: 10, partition: 'leader' } };
}

/** Whether a step is likely to produce the trigger before the scenario ends. */
function isCause(step: StepDocument, when: TriggerName, document: ScenarioDocument): boolean {
  const { at, for: forMs = 0, fault } = step;
  const electionMs = electionMsOf(document);
  if (at + forMs + electionMs > document.duration * 1_000) return false;
  const restarted = fault.crash ?? fault.close ?? fault.wipe;
  const outage =
    restarted ?? fault.pause ?? (typeof fault.partition === 'string' ? fault.partition : undefined);
  const target = Object(outage).on ?? outage;
  const isTolerated = document.cluster.replicas >= 3 && /leader|one follower|minority/.test(target);
  const deposes = isTolerated && target === 'leader' && forMs > 1.5 * electionMs;
  switch (when) {
    case 'storage-opened':
      return restarted !== undefined;
    case 'leader-elected':
    case 'election-begun':
      return deposes || (restarted !== undefined && /leader|all$/.test(target));
    case 'log-truncated':
      return deposes && 'partition' in fault && 'burst' in fault;
    case 'configuration-changed':
      return 'membership' in fault;
    case 'snapshot-received':
    case 'snapshot-restored':
      return isTolerated && forMs > snapshotIntervalMs(document) + (target === 'leader' ? electionMs : 0);
    default:
      return false;
  }
}

const electionMsOf = ({ cluster }: ScenarioDocument): number => ('election-timeout' in cluster ? 300 : 1_000);

/** Estimates how long the clients take to fill the log up to a compaction, if about half of their operations write. */
function snapshotIntervalMs({ cluster, workload }: ScenarioDocument): number {
  const { entries = Infinity, 'keep-entries': kept = 0 } = Object(cluster.snapshots);
  return (2_000 * (entries + kept)) / Number(workload['operations-per-second']);
}

function withoutTrigger({ when: _, ...fault }: Settings): Settings {
  return JSON.parse(JSON.stringify(fault).replaceAll('"it"', '"1 random"'));
}
