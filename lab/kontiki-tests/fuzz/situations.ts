import type { Feature } from '../../scenarios/features/contract.ts';
import { features } from '../../scenarios/features/list.ts';
import type { ScenarioDocument } from '../../scenarios/generators/document.ts';
import type { Probe } from './probes.ts';

/** The features that a campaign can focus on. */
export const focusable: readonly Feature[] = features.filter((one) => one.isUsed ?? one.situations);

export const probes: readonly Probe[] = features.flatMap(({ name, situations = {} }) =>
  Object.entries(situations).flatMap(([file, inFile]) =>
    Object.entries(inFile).map(([situation, place]): Probe => {
      const [at, when] = typeof place === 'string' ? [place, null] : place;
      return { situation: `${name}: ${situation}`, file, at, when };
    }),
  ),
);

/** Whether one scenario cannot have both features. */
export function conflict(a: Feature, b: Feature): boolean {
  const excludes = ({ excludes = [] }: Feature, other: Feature): boolean =>
    excludes === 'all'
      ? other.isUsed !== undefined
      : withNeeds(other).some(({ name }) => excludes.includes(name));
  return (
    a !== b && (withNeeds(a).some((one) => excludes(one, b)) || withNeeds(b).some((one) => excludes(one, a)))
  );
}

/** Returns a feature and those that it needs. */
export function withNeeds(feature: Feature): Feature[] {
  return [feature, ...features.filter(({ name }) => name === feature.needs).flatMap(withNeeds)];
}

export const optionalFeatures: readonly Feature[] = features.filter(
  ({ isUsed, isVariant }) => isUsed && !isVariant,
);

/** Returns the name of each pair of the features that can be combined. */
function pairsOf(some: readonly Feature[]): string[] {
  return some.flatMap((a, at) =>
    some.slice(at + 1).flatMap((b) => (conflict(a, b) ? [] : `${a.name} + ${b.name}`)),
  );
}

/** Returns the pairs of a scenario's features that both acted in its run, as the situations that it `reached` show. */
export function pairsIn(document: ScenarioDocument, reached: readonly string[]): string[] {
  const hasActed = ({ name }: Feature): boolean => reached.some((one) => one.startsWith(`${name}: `));
  return pairsOf(optionalFeatures.filter((one) => one.isUsed?.(document) && hasActed(one)));
}

/** Returns the names of all situations, or of those in the code of one feature. */
export function situationsOf(focus?: Feature): string[] {
  const inCode = probes.map(({ situation }) => situation);
  if (focus !== undefined) return inCode.filter((name) => name.startsWith(`${focus.name}: `));
  return [...inCode, ...pairsOf(optionalFeatures)];
}
