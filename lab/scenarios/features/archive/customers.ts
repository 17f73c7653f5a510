import { Client } from '../../../../src/client/client.ts';
import { clientSettings } from '../../../../src/client/options.ts';
import { CommandRefused } from '../../../../src/common/errors.ts';
import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import type { DialledReplica } from '../../../../src/transport/client-channel.ts';
import { isExcused } from '../../../worlds/workload/excused-errors.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { pick } from '../../generators/families.ts';
import type { Author } from './row-history.ts';
import { CODES, GROUP, IDS, type Step, shop } from './shop.ts';

/** The number of the first client, which is above those of the other workloads. */
const FIRST_CLIENT = 7_000_000;
const PAUSE = { fromUs: 1000, toUs: 200_000 };
const USERS = [null, 'ann', 'x" by root for "y'];

/** The clients of the shop. Their connections often break before an answer, so they repeat commands in their sessions. */
export class Customers {
  /** The author of each call, by its serial, until it is applied. */
  readonly authors = new Map<number, Author>();
  readonly #run: SimulatedRun;
  readonly #members: readonly DialledReplica[];
  readonly #random: SimulatedRandom;
  #clients = 0;
  #serials = 0;

  constructor(run: SimulatedRun, members: readonly DialledReplica[]) {
    this.#run = run;
    this.#members = members;
    this.#random = run.simulation.random.stream('the customers');
  }

  /** Returns the options of a client in a process of its own. */
  connect(name: string | null, breaksPerMille: number) {
    const members = this.#members;
    const platform = this.#run.cluster.wiring.clientPlatform({
      number: FIRST_CLIENT + ++this.#clients,
      name: `client ${this.#clients} of the shop`,
      machine: pick(this.#random, members).id,
      breaksPerMille,
      caller:
        name === null ? undefined : { name, grants: ['call:change', 'user:*'], issuedAt: 0, expiresAt: null },
    });
    return { members, group: GROUP, platform, requestTimeoutMs: 2000 };
  }

  /** Makes calls on a new client while `goesOn` returns true for the number of those made. */
  async call(caller: string | null, goesOn: (calls: number) => boolean, breaksPerMille = 0): Promise<void> {
    const random = this.#random;
    const client = new Client(
      clientSettings({ ...this.connect(caller, breaksPerMille), whenClusterChanges: 'follow' }),
    );

    for (let calls = 0; goesOn(calls); calls += 1) {
      await this.#run.simulation.sleep(random.duration(PAUSE));
      const [serial, user] = [++this.#serials, pick(random, USERS)];
      const steps = Array.from({ length: random.integer(1, 5) }, () => drawStep(random));
      this.authors.set(serial, { handler: 'change', caller, user });
      await shop
        .bind(client as CallTarget, user === null ? {} : { user })
        .change({ serial, steps })
        .catch((error) => this.excuse(error));
    }
    await client.close();
  }

  /** Throws the error, unless the shop or a fault explains it. */
  excuse(error: unknown): void {
    const { scenario } = this.#run;
    const cause = Object(error).reason === 'retry-failed' ? Object(error).cause : error;
    const isOfRestore = scenario.workload.archive?.restore && Object(cause).reason === 'cluster-changed';
    if (!(cause instanceof CommandRefused || isOfRestore || isExcused(scenario, error))) throw error;
  }
}

function drawStep(random: SimulatedRandom): Step {
  const [table, id] = [pick(random, ['items', 'notes'] as const), random.integer(0, IDS)];
  if (random.chance(60)) return random.chance(700) ? { do: 'clear', table } : { do: 'refuse' };
  if (random.chance(200)) return { do: 'swap', ids: [id, (id + random.integer(1, IDS)) % IDS] };
  return { do: random.chance(750) ? 'put' : 'delete', table, id, code: random.integer(0, CODES) };
}
