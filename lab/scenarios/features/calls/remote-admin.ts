import { type Admin, type AdminOptions, connectAdmin } from '../../../../src/client/index.ts';
import { AdminFailed, AdminRefused } from '../../../../src/common/admin/errors.ts';
import { decodeAdminAnswer } from '../../../../src/common/admin/protocol.ts';
import {
  BackupFailed,
  Closed,
  MembershipAborted,
  MembershipRefused,
  OutcomeUnknown,
  ReadFailed,
  TransferFailed,
} from '../../../../src/common/errors.ts';
import type { RequestedChange } from '../../../../src/common/requests/membership.ts';
import { groupOperations } from '../../../../src/node/admin/group-operations.ts';
import type { ClusterId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import {
  type Configuration,
  type ConfigurationId,
  members,
} from '../../../../src/raft/membership/configuration.ts';
import type { Dial } from '../../../../src/transport/client-channel.ts';
import type { CallsSpec } from '../../../model/scenario/feature-specs.ts';
import type { WorldObservation } from '../../../worlds/checkers/checker.ts';
import type { Bursts } from '../../../worlds/workload/bursts.ts';
import type { RemoteOperator } from '../../../worlds/world/membership/admin-calls.ts';
import { mayDepose } from './admin-calls.ts';
import { type Caller, type Contract, type Ending, hadNoEffect } from './caller.ts';
import { intrude } from './intruder.ts';
import { useMixedEndpoints } from './mixed-endpoints.ts';
import { problemInBackup } from './snapshot-calls.ts';

const TIMEOUT_MS = 2000;
/** The chance, in thousandths, that a connection breaks just before the result of a call arrives. */
const BREAKS_PER_MILLE = 150;
/** The client numbers of the operator's processes start here, far above those of the workload. */
const FIRST_CLIENT = 1_000_000;
const OPERATIONS = Object.keys(groupOperations(() => null as never));
const CHANGE_ERRORS = [MembershipRefused, MembershipAborted, OutcomeUnknown];

/** An operator that works through the admin API, with a new client for each call, as the command line does. */
export class RemoteAdmin implements RemoteOperator {
  readonly #caller: Caller;
  readonly #calls: readonly (() => Promise<void>)[];
  readonly #bursts: Bursts;
  /** The client that all calls of a burst share, while that burst is being started. */
  #shared: Admin | null = null;
  #clients = 0;
  #clusterId: ClusterId | undefined;
  /** The last entry that any replica has applied. Every acknowledged command is at or before it. */
  #appliedIndex: Index = 0;
  /** Each update writes a new mark into a member's metadata. */
  #marks = 0;
  readonly #committedMarks = new Set<string>();
  /** The errors of the updates that were reported to have had no effect, by mark. */
  readonly #deniedMarks = new Map<string, unknown>();

  constructor(caller: Caller, { kinds }: CallsSpec) {
    this.#caller = caller;
    this.#bursts = caller.options.bursts('the admin API');
    this.#calls = [
      () => this.#status(),
      () => this.#backup(),
      () => this.#backup(),
      () => this.#update(),
      () => this.#update(),
      () => this.#intrude(),
      () => useMixedEndpoints(caller, this.#options(), caller.chance(500) ? this.#clusterId : undefined),
      ...(kinds.includes('transfer') ? [() => this.#transfer()] : []),
    ];
  }

  /** Makes a random call, or a burst of them through one client, and checks the outcomes. */
  async call(): Promise<void> {
    const draw = (): (() => Promise<void>) => this.#caller.pick(this.#calls);
    const count = this.#bursts.take();
    if (count === null) return draw()();
    const admin = connectAdmin(this.#options());
    this.#shared = admin;
    const calls = this.#bursts.kindsOf(count, draw).map((call) => call());
    this.#shared = null;
    await Promise.all(calls).finally(() => admin.close());
  }

  changeMembership(change: RequestedChange, expected: ConfigurationId): Promise<Configuration> | null {
    if (!this.#caller.chance(500)) return null;
    return this.#make('changeMembership', CHANGE_ERRORS, (admin) =>
      admin.changeMembership(change, { expected, timeoutMs: TIMEOUT_MS }),
    ).then((ending) => ('value' in ending ? ending.value : Promise.reject(ending.error)));
  }

  observe(world: WorldObservation): void {
    if (world.kind !== 'replica' || world.observation.kind !== 'applied') return;
    const { entry } = world.observation;
    this.#appliedIndex = Math.max(this.#appliedIndex, entry.index);
    if (entry.kind !== 'configuration') return;
    this.#clusterId = entry.clusterId;
    for (const mark of marksIn(entry.configuration)) {
      this.#committedMarks.add(mark);
      this.#checkDenial(mark);
    }
  }

  async #status(): Promise<void> {
    const ending = await this.#make('status', [], (admin) => admin.status());
    const wrong =
      'value' in ending &&
      ending.value.members.find(({ id, status, error }) => (status ? status.id !== id : error === null));
    if (wrong) this.#caller.report('outcome-is-true', `admin.status() lists ${JSON.stringify(wrong)}`);
  }

  async #backup(): Promise<void> {
    const caller = this.#caller;
    const member = caller.chance(700) ? caller.anyMember() : undefined;
    const indexMin = this.#appliedIndex;
    const read = async (admin: Admin): Promise<Buffer | null> => {
      const chunks: Uint8Array[] = [];
      for await (const chunk of admin.backup({ member })) {
        if (caller.chance(50)) return null;
        chunks.push(chunk);
      }
      return Buffer.concat(chunks);
    };
    // A backup has no time limit once it has begun.
    const ending = await this.#make('backup', [BackupFailed, ReadFailed, Closed], read, {});
    if ('error' in ending || ending.value === null) return;
    this.#caller.examines('outcome-is-true');
    const problem = await problemInBackup(caller, ending.value, indexMin).catch(String);
    if (problem !== null)
      caller.report(
        'outcome-is-true',
        `the linearizable backup of ${member ?? 'the leader'} is wrong: ${problem}`,
      );
  }

  async #update(): Promise<void> {
    const caller = this.#caller;
    const { configuration } = caller.options.replicas;
    if (configuration === null) return;
    this.#marks += 1;
    const mark = String(this.#marks);
    const { id, incarnation } = caller.pick(members(configuration));
    const change = { update: [{ id, incarnation, metadata: { mark } }] };
    const ending = await this.#make('changeMembership', CHANGE_ERRORS, (admin) =>
      admin.changeMembership(change, { expected: configuration.id, timeoutMs: TIMEOUT_MS }),
    );
    if ('value' in ending) {
      this.#caller.examines('outcome-is-true');
      if (!marksIn(ending.value).includes(mark))
        caller.report(
          'outcome-is-true',
          `the admin API's update ${mark} resolved with ${JSON.stringify(ending.value)}`,
        );
      return;
    }
    const { error } = ending;
    if (hadNoEffect(error)) this.#deniedMarks.set(mark, error);
    this.#checkDenial(mark);
    // A refusal names the leader's configuration. If that one holds the update, the retry had to succeed.
    const refusal =
      error instanceof OutcomeUnknown && error.cause instanceof MembershipRefused ? error.cause : null;
    const latest = caller.options.replicas.configuration;
    if (latest !== null && marksIn(latest).includes(mark) && refusal?.message.includes(`is ${latest.id},`))
      caller.report(
        'outcome-is-true',
        `the retry of the admin API's update ${mark} did not recognise its success: ${error}`,
      );
  }

  #checkDenial(mark: string): void {
    if (!this.#committedMarks.has(mark) || !this.#deniedMarks.has(mark)) return;
    const message = `the admin API's update ${mark} was committed, but reported as having no effect: ${this.#deniedMarks.get(mark)}`;
    this.#caller.report('outcome-is-true', message);
  }

  async #transfer(): Promise<void> {
    const caller = this.#caller;
    if (!mayDepose(caller)) return;
    const to = caller.chance(500) ? caller.anyMember() : null;
    caller.disruptedAtMs.push(caller.nowMs);
    const ending = await this.#make('transferLeadership', [TransferFailed, OutcomeUnknown], (admin) =>
      admin.transferLeadership(to),
    );
    // The request may have reached the leader at any time during the call.
    caller.disruptedAtMs.push(caller.nowMs);
    if ('value' in ending && to !== null && ending.value.id !== to)
      caller.report('outcome-is-true', `admin.transferLeadership(${to}) resolved with ${ending.value.id}`);
  }

  async #intrude(): Promise<void> {
    const operation = this.#caller.pick(OPERATIONS);
    const revealed = await intrude(this.#options(), operation, TIMEOUT_MS, () =>
      this.#caller.examines('admin-right'),
    );
    if (revealed !== null)
      this.#caller.report(
        'admin-right',
        `a caller without the admin right called ${operation}, and got ${revealed}`,
      );
  }

  #make<T>(
    name: string,
    errors: Contract['errors'],
    make: (admin: Admin) => Promise<T>,
    limit: Pick<Contract, 'endsWithinMs'> = { endsWithinMs: TIMEOUT_MS },
  ): Promise<Ending<T>> {
    const shared = this.#shared;
    const admin = shared ?? connectAdmin(this.#options());
    const contract = { name: `admin.${name}()`, errors: [AdminFailed, AdminRefused, ...errors], ...limit };
    return this.#caller.callClient(contract, () => make(admin).finally(() => shared ?? admin.close()));
  }

  /** Returns the options of a client in a new process, which knows one or two members. */
  #options(): AdminOptions & Parameters<typeof useMixedEndpoints>[1] {
    const caller = this.#caller;
    const { addressOf, group, platformOf } = caller.options;
    this.#clients += 1;
    const platform = platformOf(FIRST_CLIENT + this.#clients);
    const dial: Dial = (to, hello, owner) => {
      const receive = (message: Uint8Array): void => {
        if (decodeAdminAnswer(message).kind === 'result' && caller.chance(BREAKS_PER_MILLE))
          channel.close('the connection broke');
        else owner.receive(message);
      };
      const channel = platform.dial(to, hello, { ...owner, receive });
      return channel;
    };
    const known = [...new Set([caller.anyMember(), caller.anyMember()])].map((id) => ({
      id,
      address: addressOf(id),
    }));
    return { members: known, group, requestTimeoutMs: TIMEOUT_MS, platform: { ...platform, dial } };
  }
}

const marksIn = (configuration: Configuration): string[] =>
  members(configuration).flatMap(({ metadata }) => metadata?.mark ?? []);
