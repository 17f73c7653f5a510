import { SimulatedClock } from '../../../worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import type { Feature } from '../contract.ts';
import { hasSlowLinks } from '../coordination/generate.ts';
import { JobInstances } from './job-instances.ts';

/** The share, in thousandths, of the scenarios with the coordination workload that also have a job. */
const JOBS_PER_MILLE = 400;

/**
 * `workload.coordination.jobs`: instances that share a scheduled job.
 * See docs/internals/lab-features.md#coordination.
 */
export const jobsFeature: Feature = {
  name: 'jobs',
  needs: 'coordination',
  isUsed: ({ workload }) => 'jobs' in Object(workload.coordination),
  focusPerMille: 30,
  situations: {
    'src/coordination/jobs/job-runner.js': {
      'job claims an occurrence': 'const claim = record.current ?? record.manual;',
      'job repeats an interrupted run': [
        'const claim = record.current ?? record.manual;',
        'record.current?.attempts > record.current?.failures',
      ],
      'job is run by hand': 'const time = manualTimeOf(',
      'job times out': ['const ending = this.#ending(', "result === 'timed-out'"],
      'job skips occurrences': 'this.#reporter.skipped(skip);',
    },
    'src/coordination/jobs/job-pacer.js': { 'job waits for its turn': 'this.#waiting.add(admit);' },
    'src/coordination/jobs/job-clock.js': {
      'job outvotes a wrong date': ['const isLeap = ', 'first.wall - readings.at(-1).wall > 1e9'],
    },
  },
  generate(random, document) {
    const { workload } = document;
    if (workload.coordination === undefined || !random.chance(JOBS_PER_MILLE)) return document;
    // A job's record would not fit into small commands. With little room for uncommitted entries, or on slow links,
    // the cluster cannot serve the short leases of several instances, so some participant would never get a lock.
    if (hasSlowLinks(document) || /"commandBytesMax":128|"uncommitted"/.test(JSON.stringify(document)))
      return document;
    // The instances take the place of a participant.
    const coordination = {
      ...Object(workload.coordination),
      clients: 1,
      members: 0,
      ttl: '500ms',
      jobs: random.integer(2, 4),
    };
    return { ...document, workload: { ...workload, coordination } };
  },
  notOnProcesses: ({ workload }) => ({
    '`workload.coordination.jobs`: no job is scheduled': workload.coordination?.jobs !== undefined,
  }),
  simulate({ scenario, simulation, bursts }) {
    const spec = scenario.workload.coordination;
    if (spec?.jobs === undefined) return undefined;
    return {
      drive(group) {
        if (group.name !== firstGroup) return undefined;
        const name = 'job instances';
        const clock = new SimulatedClock({ simulation, name }).forProcess(
          new SimulatedProcess(simulation, name),
        );
        const random = simulation.random.stream(name);
        const trueNowMs = (): number => simulation.nowUs / 1000;
        return new JobInstances({
          scenario,
          spec,
          clock,
          random,
          trueNowMs,
          bursts: bursts(name),
          connect: (client) => group.connect(client),
        });
      },
    };
  },
};
