import { hasFault } from '../../../model/scenario/fault-traits.ts';
import { hostsAtRest } from '../../../worlds/checkers/liveness/hosts-at-rest.ts';
import { hasStep } from '../../generators/document.ts';
import type { Feature } from '../contract.ts';
import { Drills } from './drills.ts';
import { findUnerased } from './erased.ts';
import { withDrills } from './generate.ts';
import { keepsQuarantines, QuarantinedLogs } from './quarantined.ts';
import { findUnscrubbed, scrubFindsAllRot } from './scrubbed.ts';
import { drill } from './settings.ts';

const scrubRepairs = 'scrub-repairs';
const quarantineKeeps = 'quarantine-keeps';

/** The `drill` steps, and the other checks that use the offline tools on the data directories. */
export const drillsFeature: Feature = {
  name: 'drills',
  settings: { timeline: { drill: drill.optional() } },
  generate: withDrills,
  isUsed: (document) => hasStep(document, 'drill'),
  situations: {
    'lab/scenarios/features/drills/drills.js': {
      'a drill has data for the tools': [
        'async finish() {',
        'this.#copies.length > 0 || this.#rebuild !== null',
      ],
    },
    'src/host/adopt-group.js': {
      'a host adopts a recovered group': 'async function adopt(copy, to)',
    },
    'src/client/managed-session.js': {
      'a session outlives its cluster': '#leaveFormerCluster(session) {',
    },
  },
  properties: (scenario) => ({
    [scrubRepairs]:
      scrubFindsAllRot(scenario) &&
      'Scrubs find damaged blocks that nothing else reads, and the replica repairs them.',
    [quarantineKeeps]:
      keepsQuarantines(scenario) &&
      'A quarantined log can be opened, and holds the entries that were durable.',
  }),
  notOnProcesses: (scenario) => ({ 'recovery drills: they are skipped': hasFault(scenario, 'drill') }),
  simulate(run) {
    const { scenario, simulation, cluster, report, runUntil, isOver } = run;
    const drills = hasFault(scenario, 'drill') ? new Drills(run) : undefined;
    const rotted = new Set<string>();
    const quarantined = keepsQuarantines(scenario) ? new QuarantinedLogs() : undefined;
    return {
      observe(world) {
        quarantined?.observe(world);
        if (world.kind === 'rotted' && world.what === 'blocks') rotted.add(world.replica);
      },
      servesClients: drills !== undefined,
      drive: (group) => drills?.drive(group),
      inject: (fault, { on }) => (fault.kind === 'drill' ? drills?.begin(fault, on) : undefined),
      async checkDirectories() {
        const random = simulation.random.stream('scrub');
        const damage = await findUnscrubbed(scenario, cluster, random, (atMs) => runUntil(atMs, () => false));
        if (cluster.members.some((id) => rotted.has(id))) run.examined.add(scrubRepairs);
        if (!isOver()) report(scrubRepairs, damage);
        if (!isOver()) report(hostsAtRest.name, await findUnerased(scenario, cluster, random));
        if (!isOver()) report(quarantineKeeps, (await quarantined?.findIncomplete(cluster, random)) ?? null);
        if (quarantined?.hasExamined) run.examined.add(quarantineKeeps);
        if (!isOver()) await drills?.finish();
      },
    };
  },
};
