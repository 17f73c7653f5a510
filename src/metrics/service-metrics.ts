import type { MetricDefinition, ValuesOf } from './catalogue.ts';

/** The metrics of one instance of a service, as its application sees it. An instance has them in either role. */
export const serviceMetricCatalogue = {
  service_ready: {
    kind: 'gauge',
    unit: 'yes=1',
    help: 'Whether the instance was ready at its latest check, which it makes every 5 seconds.',
  },
  service_calls_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['api'],
    help: 'Calls that the application has made; api is kv, locks, leases, elections, jobs, sql or machine.',
  },
  service_calls_pending: {
    kind: 'gauge',
    unit: 'count',
    labels: ['api'],
    help: 'Calls of the application that are waiting for their outcome.',
  },
  service_calls_failed_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['api', 'reason'],
    help: 'Calls of the application that failed, including those that never reached a replica; reason is the error code.',
  },
} as const satisfies Readonly<Record<string, MetricDefinition>>;

export type ServiceMetrics = ValuesOf<typeof serviceMetricCatalogue>;
