/** A metric family parsed from the Prometheus text format: one metric with its samples. */
export interface Family {
  readonly name: string;
  readonly help: string;
  readonly type: string;
  readonly samples: readonly Sample[];
}

export interface Sample {
  /** The family's name, followed by `_bucket`, `_sum` or `_count` for a histogram. */
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

const NAME = /^[a-zA-Z_:][a-zA-Z0-9_:]*$/;
const LABEL = /^[a-zA-Z_][a-zA-Z0-9_]*$/;
const TYPES: ReadonlySet<string> = new Set(['counter', 'gauge', 'histogram', 'summary', 'untyped']);

/**
 * Strictly parses the Prometheus text format 0.0.4, as described in its specification.
 *
 * @throws Error if the text is invalid. The message names the line or the metric.
 */
export function parsePrometheus(text: string): Map<string, Family> {
  if (!text.endsWith('\n')) throw new Error('the last line does not end with a newline');
  const parsedFamilies: { name: string; help: string | null; type: string | null; samples: Sample[] }[] = [];
  for (const [position, line] of text.split('\n').entries()) {
    const fail = (why: string): never => {
      throw new Error(`line ${position + 1}: ${why}: ${line}`);
    };
    if (line === '') continue;
    let current = parsedFamilies.at(-1);
    const comment = /^# (HELP|TYPE) (\S+) (.+)$/.exec(line);
    if (comment !== null) {
      const [, kind, name = '', rest = ''] = comment;
      if (!NAME.test(name)) fail('invalid metric name');
      if (current?.name !== name) {
        current = { name, help: null, type: null, samples: [] };
        parsedFamilies.push(current);
      }
      if (current.samples.length > 0) fail('a metric has a HELP or TYPE line after its samples');
      if (kind === 'HELP') {
        if (current.help !== null) fail('a second HELP');
        current.help = rest;
      } else {
        if (current.type !== null) fail('a second TYPE');
        if (!TYPES.has(rest)) fail('unknown type');
        current.type = rest;
      }
      continue;
    }
    const found = /^([^\s{]+)(?:\{(.*)\})? (\S+)$/.exec(line);
    if (found === null || current === undefined) return fail('not a valid sample of a declared metric');
    const [, name = '', labels = '', value = ''] = found;
    const { name: family, type } = current;
    const suffixes = type === 'histogram' ? ['_bucket', '_sum', '_count'] : [''];
    if (!suffixes.some((suffix) => name === `${family}${suffix}`))
      fail(`the sample does not belong to ${family}`);
    const parsed = Number(value);
    if (!/^[-+]?([0-9.]+(e[-+]?[0-9]+)?)$/i.test(value) || !Number.isFinite(parsed))
      fail('the value is not a finite number');
    current.samples.push({ name, labels: labelsOf(labels, fail), value: parsed });
  }
  const families = new Map<string, Family>();
  for (const { name, help, type, samples } of parsedFamilies) {
    if (help === null || type === null) throw new Error(`${name} has no HELP or no TYPE`);
    if (families.has(name)) throw new Error(`${name} appears twice`);
    families.set(name, { name, help, type, samples });
    const keys = samples.map((sample) => keyOf(sample));
    if (new Set(keys).size !== keys.length) throw new Error(`${name}: two samples with the same labels`);
  }
  return families;
}

function labelsOf(text: string, fail: (why: string) => never): Record<string, string> {
  const labels: Record<string, string> = {};
  let rest = text;
  while (rest !== '') {
    const [matched, name, value] =
      /^([^=,]+)="((?:[^"\\\n]|\\["\\n])*)"(?:,|$)/.exec(rest) ?? fail('invalid labels');
    if (name === undefined || value === undefined || !LABEL.test(name)) return fail('invalid label name');
    if (name in labels) fail(`duplicate label ${name}`);
    labels[name] = value.replace(/\\(.)/g, (_, escaped: string) => (escaped === 'n' ? '\n' : escaped));
    rest = rest.slice(matched.length);
  }
  return labels;
}

const keyOf = ({ name, labels }: Sample): string =>
  JSON.stringify([name, Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1))]);

/**
 * Returns the histograms of a family, one for each label set.
 *
 * @throws Error if the buckets, count and sum are inconsistent.
 */
export function histogramsOf({ name, type, samples }: Family): Histogram[] {
  if (type !== 'histogram') throw new Error(`${name} is a ${type}, not a histogram`);
  const found = new Map<
    string,
    { labels: Record<string, string>; buckets: [number, number][]; sum?: number; count?: number }
  >();
  for (const { name: sampleName, labels, value } of samples) {
    const { le, ...others } = labels;
    const key = keyOf({ name, labels: others, value });
    const one = found.get(key) ?? { labels: others, buckets: [] };
    found.set(key, one);
    if (sampleName.endsWith('_sum')) one.sum = value;
    else if (sampleName.endsWith('_count')) one.count = value;
    else one.buckets.push([le === '+Inf' ? Number.POSITIVE_INFINITY : Number(le), value]);
  }
  return [...found.values()].map(({ labels, buckets, sum, count }) => {
    const label = `${name} ${JSON.stringify(labels)}`;
    if (sum === undefined || count === undefined) throw new Error(`${label}: no sum or no count`);
    for (const [position, [le, cumulative]] of buckets.entries()) {
      const [leBefore, before] = buckets[position - 1] ?? [Number.NEGATIVE_INFINITY, 0];
      if (!(le > leBefore)) throw new Error(`${label}: bucket ${le} after ${leBefore}`);
      if (!(cumulative >= before))
        throw new Error(`${label}: bucket ${le} has a lower count than the previous bucket`);
    }
    const [last, all] = buckets.at(-1) ?? [0, 0];
    if (last !== Number.POSITIVE_INFINITY || all !== count)
      throw new Error(`${label}: the +Inf bucket is missing or differs from the count`);
    checkSum(label, buckets, sum);
    return { labels, count, sum, buckets };
  });
}

export interface Histogram {
  readonly labels: Readonly<Record<string, string>>;
  readonly count: number;
  readonly sum: number;
  readonly buckets: readonly (readonly [le: number, cumulative: number])[];
}

/**
 * Checks that the sum lies between the totals obtained by placing every observation at the lower and at the
 * upper bound of its bucket.
 */
function checkSum(label: string, buckets: readonly [number, number][], sum: number): void {
  let min = 0;
  let max = 0;
  for (const [position, [le, cumulative]] of buckets.entries()) {
    const [lower, before] = buckets[position - 1] ?? [0, 0];
    if (cumulative === before) continue;
    min += lower * (cumulative - before);
    max += le * (cumulative - before);
  }
  if (sum < min * 0.999_999 || sum > max * 1.000_001)
    throw new Error(`${label}: the sum ${sum} is not in ${min}..${max}`);
}
