// A comparison must change one thing, or say what else it changed.
import { idsUpTo } from '../../../model/scenario/checks/membership-checks.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { isExternal, machineOfClient } from '../../../worlds/workload/external-clients.ts';

/**
 * Returns the notes on the variants of each file. Different files are expected to differ in many ways.
 *
 * @param scenarios - The compared scenarios that ran the lab's own workload.
 */
export function fairnessNotes(scenarios: readonly Scenario[]): string[] {
  const notes = [...new Set(scenarios.map(({ file }) => file))].flatMap((file) => {
    const variants = scenarios.filter((one) => one.file === file);
    return [...notesOnPlaces(variants), ...notesOnValues(variants)];
  });
  return [...new Set(notes)];
}

/** A client shares the links of its machine, so the clients' places decide the latency, and whose calls a partition fails. */
function notesOnPlaces(scenarios: readonly Scenario[]): string[] {
  const places = [...new Set(scenarios.map(placesOf))].filter((one) => one !== '');
  if (places.length < 2) return [];
  const fewest = Math.min(...scenarios.map(({ cluster }) => cluster.replicas + cluster.spares));
  return [
    `The clients' places differ between the rows, which also changes the latency and the failed calls. They sit next to ${places.join('; or next to ')}. ` +
      `To keep them in place, give every row the same number of clients, and at most ${fewest}: --set workload.clients=${fewest}.`,
  ];
}

function placesOf({ cluster, workload }: Scenario): string {
  const machines = idsUpTo(cluster.replicas + cluster.spares);
  const clients = Array.from({ length: workload.clients }, (_, client) => client).filter((client) =>
    isExternal(client, workload),
  );
  return machines
    .map((id) => [id, clients.filter((client) => machineOfClient(client, machines) === id).length] as const)
    .flatMap(([id, count]) => (count === 0 ? [] : count === 1 ? id : `${id} (${count} clients)`))
    .join(', ');
}

function notesOnValues(scenarios: readonly Scenario[]): string[] {
  if (new Set(scenarios.map(({ cluster }) => cluster.codec)).size < 2) return [];
  const sizes = [...new Set(scenarios.map(({ workload }) => workload.valueBytes ?? 0))];
  return [
    sizes.includes(0)
      ? "The lab's values have a few bytes, which do not compress. Set `workload.value-size` to the size of your own commands."
      : `Each value has ${sizes.join(' or ')} bytes of text that compresses as JSON does. Your own data may compress differently.`,
  ];
}
