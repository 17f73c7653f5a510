import { describe, expect, it } from 'vitest';
import { histogramsOf, parsePrometheus } from './prometheus-text.ts';

const good =
  '# HELP a_total All.\n# TYPE a_total counter\na_total{x="1",y="q\\"\\\\\\n"} 5\na_total 6.5e-7\n';

describe('the Prometheus text format parser', () => {
  it('parses valid input', () => {
    expect([...parsePrometheus(`${good}\n# HELP b B.\n# TYPE b gauge\n`)]).toEqual([
      [
        'a_total',
        {
          name: 'a_total',
          help: 'All.',
          type: 'counter',
          samples: [
            { name: 'a_total', labels: { x: '1', y: 'q"\\\n' }, value: 5 },
            { name: 'a_total', labels: {}, value: 6.5e-7 },
          ],
        },
      ],
      ['b', { name: 'b', help: 'B.', type: 'gauge', samples: [] }],
    ]);
  });

  it.each([
    ['a missing final newline', good.slice(0, -1), /last line/],
    ['a metric without HELP', '# TYPE a counter\na 1\n', /no HELP/],
    ['a metric without TYPE', '# HELP a A.\na 1\n', /no HELP or no TYPE/],
    ['an unknown type', '# HELP a A.\n# TYPE a count\na 1\n', /unknown type/],
    ['a metric name with a dash', '# HELP a-b A.\n# TYPE a-b gauge\n', /invalid metric name/],
    ['a duplicate metric', `${good}# HELP b B.\n# TYPE b gauge\nb 1\n${good}`, /a_total appears twice/],
    ['a sample of a different metric', '# HELP a A.\n# TYPE a gauge\nb 1\n', /does not belong to a/],
    ['a sample before any metric is declared', 'b 1\n', /not a valid sample/],
    [
      'a bucket sample in a gauge',
      '# HELP a A.\n# TYPE a gauge\na_bucket{le="1"} 1\n',
      /does not belong to a/,
    ],
    ['a NaN value', '# HELP a A.\n# TYPE a gauge\na NaN\n', /not a finite number/],
    ['a non-numeric value', '# HELP a A.\n# TYPE a gauge\na null\n', /not a finite number/],
    ['an unquoted label value', '# HELP a A.\n# TYPE a gauge\na{x=1} 1\n', /invalid labels/],
    ['a label name with a dash', '# HELP a A.\n# TYPE a gauge\na{x-y="1"} 1\n', /invalid label name/],
    ['a duplicate label', '# HELP a A.\n# TYPE a gauge\na{x="1",x="2"} 1\n', /duplicate label x/],
    [
      'two samples with the same labels',
      '# HELP a A.\n# TYPE a gauge\na{x="1",y="2"} 1\na{y="2",x="1"} 2\n',
      /same labels/,
    ],
    ['a HELP line after the samples', '# HELP a A.\n# TYPE a gauge\na 1\n# HELP a B.\n', /after its samples/],
  ])('refuses %s', (_what, text, why) => {
    expect(() => parsePrometheus(text)).toThrow(why);
  });
});

describe('parsed Prometheus histograms', () => {
  const read = (samples: string) => {
    const family = parsePrometheus(`# HELP h H.\n# TYPE h histogram\n${samples}`).get('h');
    if (family === undefined) throw new Error('the histogram was not parsed');
    return histogramsOf(family);
  };
  const buckets = (one: number, two: number, all: number) =>
    `h_bucket{le="1"} ${one}\nh_bucket{le="2"} ${two}\nh_bucket{le="+Inf"} ${all}\n`;

  it('are accepted if buckets, sum and count are consistent', () => {
    expect(read(`${buckets(1, 3, 3)}h_sum 4.5\nh_count 3\n`)).toMatchObject([
      { count: 3, sum: 4.5, labels: {} },
    ]);
  });

  it.each([
    ['no sum', `${buckets(1, 3, 3)}h_count 3\n`, /no sum/],
    ['no count', `${buckets(1, 3, 3)}h_sum 4.5\n`, /no count/],
    [
      'a count that differs from the +Inf bucket',
      `${buckets(1, 3, 3)}h_sum 4.5\nh_count 4\n`,
      /\+Inf bucket is missing or differs from the count/,
    ],
    ['no +Inf bucket', 'h_bucket{le="1"} 3\nh_sum 2\nh_count 3\n', /\+Inf/],
    [
      'bucket counts that decrease',
      `${buckets(3, 1, 3)}h_sum 4.5\nh_count 3\n`,
      /lower count than the previous bucket/,
    ],
    [
      'a sum above what the buckets allow',
      `${buckets(1, 3, 3)}h_sum 5.1\nh_count 3\n`,
      /the sum 5.1 is not in 2..5/,
    ],
    ['a sum below what the buckets allow', `${buckets(1, 3, 3)}h_sum 1.9\nh_count 3\n`, /the sum 1.9/],
  ])('are refused with %s', (_what, samples, why) => {
    expect(() => read(samples)).toThrow(why);
  });
});
