import { context, type Span, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import {
  AggregationTemporality,
  DataPointType,
  type Histogram,
  InMemoryMetricExporter,
  MeterProvider,
  type MetricData,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics';
import {
  InMemorySpanExporter,
  type ReadableSpan,
  SimpleSpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  type MetricsSource,
  metricProducer,
  observeMetrics,
  traceNodes,
} from '../../src/adapters/opentelemetry.ts';
import { type MetricSample, metricCatalogue } from '../../src/index.ts';
import { HeldStorage } from '../node/held-storage.ts';
import { Nodes } from '../node/nodes.ts';
import { electedAmong } from '../support/replicas.ts';
import { until } from '../support/waiting.ts';
import { prometheusName, type Series } from './prometheus-names.ts';

/** Long election timeouts, so that load from other tests does not depose the leader. */
const steady = { electionTimeoutMinMs: 1_500, electionTimeoutMaxMs: 3_000 };

const nodes = Nodes.perTest();
beforeAll(() => {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
});
afterAll(() => {
  context.disable();
});

describe('OpenTelemetry metrics', () => {
  const exporter = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
  const reader = new PeriodicExportingMetricReader({
    exporter,
    exportIntervalMillis: 1e9,
    exportTimeoutMillis: 1e8,
  });
  const meterProvider = new MeterProvider({ readers: [reader] });
  afterAll(() => meterProvider.shutdown());

  async function collected() {
    exporter.reset();
    await reader.forceFlush();
    const [found] = exporter.getMetrics().at(-1)?.scopeMetrics ?? [];
    return found?.metrics ?? [];
  }

  /** Returns the metrics that an SDK reader collects when `metricProducer` is its only source. */
  async function producedBy(node: MetricsSource): Promise<readonly MetricData[]> {
    const out = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
    const metricProducers = [metricProducer({ nodes: [node] })];
    const producerReader = new PeriodicExportingMetricReader({
      exporter: out,
      exportIntervalMillis: 1e9,
      metricProducers,
    });
    const provider = new MeterProvider({ readers: [producerReader] });
    await producerReader.forceFlush();
    const produced = out
      .getMetrics()
      .at(-1)
      ?.scopeMetrics.find(({ scope }) => scope.name === 'kontiki');
    await provider.shutdown();
    return produced?.metrics ?? [];
  }

  it("include every defined metric with each node's values, and are no longer collected after stop()", async () => {
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3'], () => ({ raft: steady }));
    for (let i = 0; i < 10; i += 1) await leader.propose(1).catch(() => {});
    await followers[0]?.propose(1).catch(() => {});
    let calls = 0;
    const all = [leader, ...followers].map((node) => {
      const metrics = node.metrics();
      return {
        id: node.id,
        group: 'default',
        metrics: () => {
          calls += 1;
          return metrics;
        },
      };
    });
    const { stop } = observeMetrics({ nodes: all, meterProvider });
    expect(calls).toBe(0);
    const points = new Map((await collected()).map((one) => [one.descriptor.name, one]));
    expect(calls).toBe(3);
    for (const [name, { kind, help }] of Object.entries(metricCatalogue)) {
      if (kind === 'histogram') continue;
      const expected = all.flatMap(({ id, metrics }) => {
        const value: unknown = metrics()[name as 'raft_term'];
        const samples =
          typeof value === 'number' ? [{ labels: {}, value }] : ((value ?? []) as unknown as MetricSample[]);
        return samples.map((sample) => ({
          attributes: { replica: id, group: 'default', ...sample.labels },
          value: sample.value,
        }));
      });
      const found = points.get(name);
      // A metric without samples is not exported.
      if (expected.length === 0) {
        expect(found?.dataPoints ?? [], name).toEqual([]);
        continue;
      }
      expect(found?.descriptor.description, name).toBe(help);
      expect(found !== undefined && 'isMonotonic' in found && found.isMonotonic, name).toBe(
        kind === 'counter' && name.endsWith('_total'),
      );
      expect(
        found?.dataPoints.map(({ attributes, value }) => ({ attributes, value })),
        name,
      ).toEqual(expected);
    }
    const commit = leader.metrics().raft_commit_latency_seconds;
    const ofLeader = (name: string, le?: string): unknown =>
      points
        .get(`raft_commit_latency_seconds_${name}`)
        ?.dataPoints.find(({ attributes }) => attributes.replica === leader.id && attributes.le === le)
        ?.value;
    expect([ofLeader('count'), ofLeader('sum'), ofLeader('bucket', '+Inf')]).toEqual([
      commit.count,
      commit.sum,
      commit.count,
    ]);
    for (const { le, count } of commit.buckets) expect(ofLeader('bucket', String(le))).toBe(count);
    stop();
    const callsBefore = calls;
    await collected();
    expect(calls).toBe(callsBefore);
  });

  it('keep their documented names when translated to Prometheus, from both observeMetrics and metricProducer', async () => {
    const { leader } = await nodes.bootstrap(['n1'], () => ({ raft: steady }));
    await leader.propose(1);
    const namesOf = (found: readonly MetricData[]): string[] =>
      found.map((one) => prometheusName(seriesOf(one)));
    const { stop } = observeMetrics({ nodes: [leader], meterProvider });
    const observedNames = namesOf(await collected());
    stop();
    const parts = (name: string): string[] => ['bucket', 'sum', 'count'].map((part) => `${name}_${part}`);
    const expected = Object.entries(metricCatalogue).flatMap(([name, definition]) => {
      const isExported =
        'sometimes' in definition || 'labels' in definition ? observedNames.includes(name) : true;
      if (!isExported) return [];
      return definition.kind === 'histogram' ? parts(name) : [name];
    });
    expect(observedNames.sort()).toEqual(expected.sort());

    const produced = await producedBy(leader);
    const isHistogram = (name: string): boolean =>
      metricCatalogue[name as keyof typeof metricCatalogue]?.kind === 'histogram';
    const all = namesOf(produced).flatMap((name) => (isHistogram(name) ? parts(name) : [name]));
    expect(all.length).toBeGreaterThan(50);
    expect(expected).toEqual(expect.arrayContaining(all));
    const alwaysPresent = Object.entries(metricCatalogue)
      .filter(([, definition]) => !('sometimes' in definition || 'labels' in definition))
      .map(([name]) => name);
    expect(namesOf(produced)).toEqual(expect.arrayContaining(alwaysPresent));
  });

  it('include real histograms when collected through metricProducer', async () => {
    const { leader } = await nodes.bootstrap(['n1'], () => ({ raft: steady }));
    for (let i = 0; i < 10; i += 1) await leader.propose(1);
    const { buckets, count, sum } = leader.metrics().raft_commit_latency_seconds;
    const found = (await producedBy(leader)).find(
      ({ descriptor }) => descriptor.name === 'raft_commit_latency_seconds',
    );
    expect(found?.dataPointType).toBe(DataPointType.HISTOGRAM);
    const value = found?.dataPoints[0]?.value as unknown as Histogram;
    expect([value.count, value.sum]).toEqual([count, sum]);
    expect(value.buckets.boundaries).toEqual(buckets.map(({ le }) => le));
    expect(value.buckets.counts).toHaveLength(buckets.length + 1);
    let below = 0;
    for (const [position, bucket] of buckets.entries()) {
      below += value.buckets.counts[position] ?? 0;
      expect(below).toBe(bucket.count);
    }
    expect(value.buckets.counts.reduce((all, one) => all + one)).toBe(count);
  });
});

describe('OpenTelemetry traces', () => {
  let exporter: InMemorySpanExporter;
  let provider: TracerProvider;
  let stop: () => void;
  beforeEach(() => {
    exporter = new InMemorySpanExporter();
    provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] });
    stop = traceNodes({ tracerProvider: provider }).stop;
  });
  afterEach(async () => {
    stop();
    await provider.shutdown();
  });

  const named = (name: string): ReadableSpan[] =>
    exporter.getFinishedSpans().filter((span) => span.name === name);
  const parentOf = (span: ReadableSpan | undefined): string | undefined => span?.parentSpanContext?.spanId;

  it("nest the propose span under the caller's span, the apply span under the propose span, and the state machine's spans under the apply span", async () => {
    const tracer = provider.getTracer('test');
    const seen: (Span | undefined)[] = [];
    const stateMachine = {
      apply: async (amount: number) => {
        seen.push(trace.getActiveSpan());
        await null;
        // The context must still be active after an await inside apply.
        tracer.startSpan('own work').end();
        return amount;
      },
      query: () => 0,
    };
    const node = await nodes.openAlone({ group: 'orders', stateMachine });
    const caller = tracer.startSpan('caller');
    const result = await context.with(trace.setSpan(context.active(), caller), () => node.propose(5));
    caller.end();
    expect(result).toBe(5);
    await until(() => named('raft.propose').length === 1);
    const [propose] = named('raft.propose');
    const [apply] = named('raft.apply');
    const [work] = named('own work');
    const { lastIndex: index, term } = node.status();
    expect(parentOf(propose)).toBe(caller.spanContext().spanId);
    expect(parentOf(apply)).toBe(propose?.spanContext().spanId);
    expect(parentOf(work)).toBe(apply?.spanContext().spanId);
    expect(seen.map((span) => span?.spanContext().spanId)).toEqual([apply?.spanContext().spanId]);
    expect(propose?.events.map(({ name }) => name)).toEqual(['raft.append', 'raft.persist', 'raft.commit']);
    expect(propose?.attributes).toEqual({
      'raft.replica': 'n1',
      'raft.group': 'orders',
      'raft.command.bytes': 1,
    });
    expect(apply?.attributes).toEqual({
      'raft.replica': 'n1',
      'raft.group': 'orders',
      'raft.index': index,
      'raft.term': term,
    });
    expect(propose?.status.code).toBe(0);
    const ended = exporter.getFinishedSpans().map(({ name }) => name);
    expect(ended.indexOf('raft.apply')).toBeLessThan(ended.indexOf('raft.propose'));
  });

  it('give each proposal in a batch the span of its own caller as parent', async () => {
    const node = await nodes.openAlone();
    const tracer = provider.getTracer('test');
    const callers = [1, 2, 3].map(() => tracer.startSpan('caller'));
    await Promise.all(
      callers.map((caller, i) =>
        context.with(trace.setSpan(context.active(), caller), () => node.propose(i)),
      ),
    );
    await until(() => named('raft.propose').length === 3);
    const proposals = named('raft.propose');
    expect(proposals.map(parentOf)).toEqual(callers.map((caller) => caller.spanContext().spanId));
    expect(named('raft.apply').map(parentOf)).toEqual(proposals.map((span) => span.spanContext().spanId));
  });

  it('contain an apply span only for the replica on which propose() was called', async () => {
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3'], () => ({ raft: steady }));
    await leader.propose(1);
    const index = leader.status().lastIndex;
    await until(() => followers.every((node) => node.status().appliedIndex >= index));
    expect(named('raft.apply').map(({ attributes }) => attributes['raft.replica'])).toEqual([leader.id]);
  });

  it('record the error of a failed proposal', async () => {
    const { followers } = await nodes.bootstrap(['n1', 'n2', 'n3'], () => ({ raft: steady }));
    await followers[0]?.propose(1).catch(() => {});
    const [propose] = named('raft.propose');
    expect(propose?.status).toMatchObject({ code: 2, message: expect.stringMatching(/not the leader/) });
    expect(propose?.events.map(({ name }) => name)).toEqual(['exception']);
  });

  it('record an error thrown by apply', async () => {
    const apply = (): never => {
      throw new Error('no such account');
    };
    const node = await nodes.openAlone({ stateMachine: { apply, query: () => 0 } });
    await node.propose(1).catch(() => {});
    expect(named('raft.apply')[0]?.status).toEqual({ code: 2, message: 'no such account' });
    await until(() => named('raft.propose').length === 1);
    expect(named('raft.propose')[0]?.status.code).toBe(2);
  });

  it('give a dropped proposal no apply span when a different entry is applied at its log index', async () => {
    const applied: (string | undefined)[] = [];
    const options = () => ({
      raft: steady,
      stateMachine: {
        apply: (amount: number) => {
          applied.push(trace.getActiveSpan()?.spanContext().spanId);
          return amount;
        },
        query: () => 0,
      },
    });
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3'], options);
    await leader.propose(1);
    await until(() => followers.every((node) => node.status().appliedIndex === leader.status().appliedIndex));
    const heal = nodes.isolate(leader, followers);
    exporter.reset();
    applied.length = 0;
    const lost = leader.propose(100).catch((error: { code: string }) => error.code);
    const next = await electedAmong(followers);
    await until(() => next.status().commitIndex === next.status().lastIndex);
    heal();
    expect(await lost).toBe('KONTIKI_PROPOSAL_DROPPED');
    const [propose] = named('raft.propose');
    expect(propose?.attributes['raft.replica']).toBe(leader.id);
    expect(propose?.events.map(({ name }) => name)).toEqual(['raft.append', 'raft.persist', 'exception']);
    expect(named('raft.apply')).toEqual([]);
    expect(applied).toEqual([]);
  });

  it('contain a span for each read', async () => {
    const node = await nodes.openAlone();
    expect(await node.read('total')).toBe(0);
    await until(() => named('raft.read').length === 1);
    expect(named('raft.read')[0]?.attributes).toEqual({ 'raft.replica': 'n1', 'raft.group': 'default' });
  });

  it('end their open spans when tracing is stopped, and record nothing afterwards', async () => {
    const storage = new HeldStorage();
    const node = await nodes.openAlone({ storage });
    storage.holding = true;
    const result = node.propose(1);
    await until(() => storage.waiting === 1);
    expect(named('raft.propose')).toEqual([]);
    stop();
    expect(named('raft.propose').map(({ events }) => events.map(({ name }) => name))).toEqual([
      ['raft.append'],
    ]);
    storage.releaseAll();
    await result;
    await node.propose(1);
    expect(exporter.getFinishedSpans()).toHaveLength(1);
  });
});

function seriesOf(metric: MetricData): Series {
  const { name, unit } = metric.descriptor;
  return {
    name,
    unit,
    isMonotonic: metric.dataPointType === DataPointType.SUM && metric.isMonotonic,
    isGauge: metric.dataPointType === DataPointType.GAUGE,
  };
}
