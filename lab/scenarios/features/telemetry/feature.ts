import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import type { Feature } from '../contract.ts';
import { Telemetry } from './telemetry.ts';

/** `expect.telemetry`: a check of the first group's log lines and diagnostics channels. */
export const telemetryFeature: Feature = {
  name: 'telemetry',
  notOnProcesses: ({ expect }) => ({ '`expect.telemetry`: it is not checked': expect.telemetry === true }),
  simulate({ scenario, cluster }) {
    if (scenario.expect.telemetry !== true) return undefined;
    const telemetry = new Telemetry({
      group: firstGroup,
      machineIds: cluster.machineIds,
      isHosted: (id) =>
        (scenario.cluster.groups ?? 1) > 1 && cluster.machine(id).hostUsage.groups.includes(firstGroup),
    });
    return {
      onProcessStart: () => ({ logger: telemetry.logger }),
      drive: ({ name }) => (name === firstGroup ? { checkers: [telemetry] } : undefined),
      whileRunning: () => telemetry.subscribe(),
    };
  },
};
