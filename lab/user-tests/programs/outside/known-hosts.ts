// A request can come before the first `serve` for its host, and must then be refused, as by a server that is still starting.
// At that time the lab cannot tell such a host from a provider's, so it learns the hosts from the first run and repeats that.
import { lacksHandler } from '../../sandbox/application/fetch.ts';
import { NotSimulated } from '../../sandbox/application/refusal.ts';
import type { ServedHosts } from './served-hosts.ts';

export interface HostsOfRun {
  /** Undefined if the run had no program of the user's. */
  readonly hosts: ServedHosts | undefined;
  readonly failure: { readonly error: unknown } | null;
}

/** An application can make up a new host for each request, so a failure is tried with at most this many suspects. */
const SUSPECTS_MAX = 8;

/** The hosts that the processes of one test serve. */
export class KnownHosts {
  names: ReadonlySet<string> = new Set();

  /**
   * Makes a run, and repeats it if it has taken a served host for a provider's. A failure can end the run before the call of
   * `serve` that would show this. So trial runs then refuse the requests to the latest hosts, and look for that call.
   */
  async learnFrom<Run>(
    execute: (hosts: ReadonlySet<string>) => Promise<Run>,
    inspect: (run: Run) => HostsOfRun,
  ): Promise<Run> {
    const run = await execute(this.names);
    const suspects = new Set<string>();
    const passedOn = new Set<string>();
    for (let trial = run; ; trial = await execute(this.names.union(suspects))) {
      const { hosts, failure } = inspect(trial);
      if (hosts === undefined) return run;
      this.names = this.names.union(hosts.served);
      for (const host of hosts.passedOn) passedOn.add(host);
      if (!this.names.isDisjointFrom(passedOn)) return this.learnFrom(execute, inspect);
      const suspect = [...hosts.passedOn].at(-1);
      if (suspect === undefined || suspects.size === SUSPECTS_MAX || !deservesTrial(failure)) return run;
      suspects.add(suspect);
    }
  }
}

/** Real work that could not be prevented is not done a second time. */
function deservesTrial(failure: HostsOfRun['failure']): boolean {
  return failure !== null && (!(failure.error instanceof NotSimulated) || lacksHandler(failure.error));
}
