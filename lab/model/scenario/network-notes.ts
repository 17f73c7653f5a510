// Remarks on a network that does not do what its author probably expects.
import { idsUpTo } from './checks/membership-checks.ts';
import { isPartialLoss } from './fault-traits.ts';
import { baselineOf, baselinesOf, type LinkSettings } from './link-settings.ts';
import type { BegunStep, Fault, Scenario } from './scenario.ts';
import type { DurationRange } from './values/duration-range.ts';

type NetworkFault = Extract<Fault, { kind: 'network' }>;

/** Returns the notes on a scenario's settings, which hold for each of its runs. */
export function notesOnSettings(scenario: Scenario): string[] {
  const { rounded } = scenario;
  const onRounding = rounded
    ? [`a scenario has whole milliseconds and tenths of a percent, so it rounds ${rounded.join(', ')}`]
    : [];
  return [...notesOnLinks(scenario), ...onRounding];
}

/** Names each step that has improved a link. Tools such as netem add their values to a link's, but a step replaces them. */
export function notesOnMildFaults({ network }: Scenario, begun: readonly BegunStep[]): string[] {
  const notes = new Map<string, string>();
  for (const { step, links } of begun) {
    if (step.fault.kind !== 'network') continue;
    for (const link of links)
      for (const [setting, change] of improvementsOf(step.fault, baselineOf(network, link))) {
        const note =
          `the fault on line ${step.line} is milder than the link from ${link.from} to ${link.to}: it ${change}. ` +
          `A step replaces a link's ${setting}, and does not add to it`;
        if (!notes.has(`${step.line} ${setting}`)) notes.set(`${step.line} ${setting}`, note);
      }
  }
  return [...notes.values()];
}

/** Returns a note if the simulator has dropped whole messages, which real members would have sent again. */
export function notesOnLoss(scenario: Scenario, begun: readonly BegunStep[]): string[] {
  const faults = begun.flatMap(({ step: { fault } }) => (fault.kind === 'network' ? [fault] : []));
  const hasLoss = [...baselinesOf(scenario), ...faults].some(({ lossPerMille }) =>
    isPartialLoss(lossPerMille),
  );
  return hasLoss && scenario.network.tcp === undefined
    ? [
        '`loss` drops whole messages here, but real members retransmit them over TCP. To compare settings under loss, set `network.tcp: {}`',
      ]
    : [];
}

/** Returns a note if `network.links` names machines that the cluster lacks. That lets one file serve several sizes. */
function notesOnLinks({ network, cluster }: Scenario): string[] {
  const ids = idsUpTo(cluster.replicas + cluster.spares);
  const named = new Set(network.links?.flatMap(({ on, from }) => [...on, ...(from ?? [])]));
  const absent = [...named].filter((id) => !ids.includes(id)).sort();
  return absent.length === 0
    ? []
    : [`\`network.links\` names ${absent.join(', ')}, which this cluster does not have`];
}

function improvementsOf(fault: NetworkFault, link: LinkSettings): [setting: string, change: string][] {
  const { latency, lossPerMille: loss, duplicatePerMille: duplicates, bytesPerSecond: bandwidth } = fault;
  const found: [string, string][] = [];
  const lowers = (setting: string, from: string, to: string): number =>
    found.push([setting, `lowers the ${setting} from ${from} to ${to}`]);
  if (latency !== null && latency.fromMs + latency.toMs < link.latency.fromMs + link.latency.toMs)
    lowers('latency', describeRange(link.latency), describeRange(latency));
  if (loss !== null && loss < link.lossPerMille)
    lowers('loss', `${link.lossPerMille / 10}%`, `${loss / 10}%`);
  if (duplicates !== null && duplicates < link.duplicatePerMille)
    lowers('share of duplicates', `${link.duplicatePerMille / 10}%`, `${duplicates / 10}%`);
  if (bandwidth != null && link.bytesPerSecond != null && bandwidth > link.bytesPerSecond)
    found.push([
      'bandwidth',
      `raises the bandwidth from ${link.bytesPerSecond} to ${bandwidth} bytes a second`,
    ]);
  return found;
}

function describeRange({ fromMs, toMs }: DurationRange): string {
  return fromMs === toMs ? `${fromMs} ms` : `${fromMs}..${toMs} ms`;
}
