import { inlineYaml, readYaml } from '../../../../lab/model/scenario/yaml-document.ts';
import { type Override, overlap } from '../../../../lab/scenarios/parser/variants.ts';
import { formatCount } from '../../../../src/tooling/quantities.ts';

const VARIANTS_MAX = 100;
const EXAMPLE = 'such as cluster.replicas=3,5 or timeline.0.for=1s,5s';

/**
 * Reads the `--set` options, and returns every combination of their values, or null if there is no such option. The last
 * option varies fastest. If an option is invalid, appends an error message to `problems` and returns no combination.
 */
export function readVariants(
  options: readonly string[] | undefined,
  problems: string[],
): Override[][] | null {
  if (options === undefined || options.length === 0) return null;
  const problemsBefore = problems.length;
  const settings = options.map((option) => readOption(option, problems));
  const paths = settings.flatMap(([first]) => (first === undefined ? [] : [first.path]));
  for (const [at, path] of paths.entries()) {
    const earlier = paths.slice(0, at).find((one) => overlap(one, path) && path.length <= one.length);
    if (earlier !== undefined)
      problems.push(
        `--set ${path.join('.')}: this replaces --set ${earlier.join('.')}; give all values in one option, ${EXAMPLE}`,
      );
  }
  const count = settings.reduce((product, { length }) => product * length, 1);
  if (count > VARIANTS_MAX)
    problems.push(
      `--set: found ${formatCount(count)} combinations of values, expected at most ${VARIANTS_MAX}`,
    );
  if (problems.length > problemsBefore) return [];
  return settings.reduce<Override[][]>(
    (variants, values) => variants.flatMap((variant) => values.map((value) => [...variant, value])),
    [[]],
  );
}

function readOption(option: string, problems: string[]): Override[] {
  const [, name, list] = /^\s*([\w-]+(?:\.[\w-]+|\[\d+\])*)\s*=(.*)$/s.exec(option) ?? [];
  const refuse = (message: string): Override[] => {
    problems.push(message);
    return [];
  };
  if (name === undefined)
    return refuse(`--set: found ${JSON.stringify(option)}, expected PATH=VALUES, ${EXAMPLE}`);
  // The messages about a file write a position as `timeline[0]`, so that form is accepted too.
  const path = (name.match(/[\w-]+/g) ?? []).map((part) => (/^\d+$/.test(part) ? Number(part) : part));
  const { document, problems: ofList } = readYaml(`[${list}]`);
  const values = document?.value;
  if (ofList.length > 0 || !Array.isArray(values) || values.length === 0)
    return refuse(
      `--set ${name}: found ${JSON.stringify(list)}, expected the items of a YAML list, ${EXAMPLE}`,
    );
  const overrides = values.map((value): Override => ({ path, value, text: inlineYaml(value) }));
  const repeated = overrides.find(({ text }, at) => overrides.findIndex((one) => one.text === text) < at);
  return repeated === undefined
    ? overrides
    : refuse(`--set ${name}: found ${repeated.text} twice, expected each value once`);
}
