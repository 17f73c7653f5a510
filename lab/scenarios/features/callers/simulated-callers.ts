import { adminSettings } from '../../../../src/client/admin/admin-options.ts';
import { AdminServers } from '../../../../src/client/admin/admin-servers.ts';
import { Client } from '../../../../src/client/client.ts';
import { clientSettings } from '../../../../src/client/options.ts';
import { CoordinationMachine } from '../../../../src/coordination/index.ts';
import type { GroupId } from '../../../../src/raft/identity.ts';
import { isExcused } from '../../../worlds/workload/excused-errors.ts';
import type { GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import type { StartingProcess } from '../../../worlds/world/simulated/cluster-extension.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Extension, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { pick } from '../../generators/families.ts';
import { OwnHosts, runToEnd } from '../own-hosts/own-hosts.ts';
import { callAdmin } from './admin-calls.ts';
import { CallJudge } from './call-judge.ts';
import { CallerModel } from './caller-model.ts';
import type { AnyClient, GroupCalls } from './episode.ts';
import { KeyCalls } from './key-calls.ts';
import { NoteCalls, notes } from './note-calls.ts';

/** The number of the first client, which is above those of the other workloads. */
const FIRST_CLIENT = 6_000_000;
const PAUSE = { fromUs: 1000, toUs: 60_000 };
/** A caller gets a credential with other grants after this many calls, so that one run tries many combinations. */
const CALLS_PER_CREDENTIAL = 20;
const ADMIN_CALLS_PER_MILLE = 80;
const WATCH_LASTS = { fromUs: 50_000, toUs: 900_000 };
const TIMEOUT_MS = 1000;
const RETRY_US = 50_000;
/** The share of the clients, in thousandths, that use only one member, which mostly has to forward their commands. */
const PINNED_PER_MILLE = 400;

/** `workload.callers`: named callers, and one holder of the secret, call a definition and a coordination store during the faults. */
export class SimulatedCallers implements Extension {
  readonly #run: SimulatedRun;
  readonly #judge: CallJudge;
  readonly #groups: ReadonlyMap<GroupId, GroupCalls>;
  readonly #hosts: OwnHosts;
  readonly #random: SimulatedRandom;
  /** Null stands for the holder of the secret. */
  readonly #names: readonly (string | null)[];
  #clients = 0;
  #isHealed = false;
  #workload: Promise<unknown> = Promise.resolve();

  constructor(run: SimulatedRun, count: number) {
    this.#run = run;
    this.#judge = new CallJudge(run);
    this.#groups = new Map<GroupId, GroupCalls>([
      ['notes', new NoteCalls(this.#judge)],
      ['keys', new KeyCalls(this.#judge)],
    ]);
    this.#hosts = new OwnHosts(run, 'callers', [...this.#groups.keys()]);
    this.#random = run.simulation.random.stream('the callers');
    this.#names = [null, ...Array.from({ length: count }, (_, at) => `caller${at + 1}`)];
  }

  onProcessStart({ machine, process }: StartingProcess): undefined {
    this.#hosts.start(machine, process, () => ({
      serveAdmin: { insecure: true },
      groups: (group) => ({
        serveClients: true,
        stateMachine: group === 'notes' ? notes.create() : new CoordinationMachine(),
      }),
    }));
  }

  drive(): GroupDriver {
    return {
      checkers: [this.#judge.enforced, this.#judge.separate],
      start: () => {
        this.#workload = Promise.all(
          this.#names.flatMap((name) =>
            [...this.#groups].map(([group, calls]) => this.#callUntilHealed(name, group, calls)),
          ),
        );
      },
    };
  }

  async heal(): Promise<void> {
    this.#isHealed = true;
    const missed = await runToEnd(this.#run, async () => {
      await this.#workload;
      const states = await Promise.all(
        [...this.#groups].map(([group, calls]) => this.#readState(group, calls)),
      );
      this.#judge.checkState(states.flat());
      await this.#hosts.close();
    });
    if (missed !== null)
      this.#run.report(
        this.#judge.enforced.name,
        `the callers did not end their calls and read the state ${missed}`,
      );
  }

  async #callUntilHealed(name: string | null, group: GroupId, calls: GroupCalls): Promise<void> {
    const { simulation } = this.#run;
    const random = this.#random.stream(`${name} in ${group}`);
    const endLater = (end: () => unknown): void =>
      void simulation.sleep(random.duration(WATCH_LASTS)).then(end);
    const closed: Promise<unknown>[] = [];
    while (!this.#isHealed) {
      const caller = name === null ? new CallerModel(null, []) : CallerModel.draw(name, random);
      const { client, admin } = this.#connect(caller, group, random);
      const made: Promise<unknown>[] = [];
      while (made.length < CALLS_PER_CREDENTIAL && !this.#isHealed) {
        made.push(
          random.chance(ADMIN_CALLS_PER_MILLE)
            ? callAdmin(this.#judge, caller, admin, random)
            : calls.make({ caller, client, random, endLater }),
        );
        await simulation.sleep(random.duration(PAUSE));
      }
      closed.push(
        Promise.all(made).then(() => {
          admin.close();
          return client.close();
        }),
      );
    }
    await Promise.all(closed);
  }

  #connect(
    { name, grants }: CallerModel,
    group: GroupId,
    random: SimulatedRandom,
  ): { client: AnyClient; admin: AdminServers } {
    const { members } = this.#hosts;
    const [nearest, isPinned] = [pick(random, members), random.chance(PINNED_PER_MILLE)];
    this.#clients += 1;
    const platform = this.#run.cluster.wiring.clientPlatform({
      number: FIRST_CLIENT + this.#clients,
      name: `${name ?? 'the holder of the secret'} in ${group} (client ${this.#clients})`,
      machine: nearest.id,
      breaksPerMille: pick(random, [0, 0, 20]),
      caller: name === null ? undefined : { name, grants, issuedAt: 0, expiresAt: null },
    });
    const options = {
      members: isPinned ? [nearest] : members,
      group,
      platform,
      requestTimeoutMs: TIMEOUT_MS,
    };
    return {
      client: new Client({ ...clientSettings(options), usesOnlySeeds: isPinned }),
      admin: new AdminServers(adminSettings(options)),
    };
  }

  async #readState(group: GroupId, calls: GroupCalls): Promise<string[]> {
    const { scenario, simulation } = this.#run;
    while (true) {
      try {
        return await this.#hosts.call(pick(this.#random, this.#hosts.members).id, group, (node) =>
          calls.readState(node),
        );
      } catch (error) {
        if (!isExcused(scenario, error)) throw error;
        await simulation.sleep(RETRY_US);
      }
    }
  }
}
