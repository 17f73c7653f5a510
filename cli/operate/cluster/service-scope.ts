import type { ClusterId, GroupId } from '../../../src/raft/identity.ts';
import type { ConnectionOptions } from './connection.ts';
import { InvalidInput } from './failures.ts';
import type { Output } from './output.ts';

/** A running service. */
export interface FoundService {
  /** The groups that any member has, beginning with `default`. */
  readonly groups: readonly { readonly group: GroupId; readonly clusterId: ClusterId }[];
  /** The endpoints and the other members. An endpoint alone would not lead to a group that it has lost. */
  readonly members: readonly string[];
  /** False if the members lack the metadata of a service, as after a restore of single groups. Only `--service` finds it then. */
  readonly isMarked: boolean;
  /** Whether a member runs a group `sql` that is not among `groups` yet. It is set only for the scope `sql`. */
  readonly isAddingSql?: boolean;
}

/** The groups that a command covers when it is given a service, and neither `--group` nor `--service`. */
export type Scope = 'all' | 'sql' | 'machine' | 'default';

export interface ScopeArguments {
  readonly service?: boolean | undefined;
  readonly journal?: boolean | undefined;
  readonly commandFormat?: string | undefined;
  readonly stamps?: boolean | undefined;
}

export interface Scoped {
  readonly connection: ConnectionOptions;
  /** Null unless the endpoints lead to a service, and no `--group` was given. */
  readonly service: FoundService | null;
  /** Whether the command covers all groups of `service`. */
  readonly isWhole: boolean;
}

export function scopeOf(command: string, args: ScopeArguments): Scope {
  if (command === 'tasks end-leases') return 'all';
  if (/^(rows|tasks|undo)/.test(command)) return 'machine';
  if (
    ['status', 'console', 'check', 'backup'].includes(command) ||
    (command.startsWith('member ') && command !== 'member list')
  )
    return 'all';
  return command === 'migrations' ||
    command === 'sql-export' ||
    args.journal ||
    args.stamps ||
    args.commandFormat
    ? 'sql'
    : 'default';
}

/** Decides which groups of a service a command covers. A service hides its groups, so none is left out in silence. */
export function applyScope(
  connection: ConnectionOptions,
  service: FoundService,
  command: {
    readonly scope: Scope;
    readonly wantsService: boolean;
    readonly changes: boolean;
    readonly output: Output;
  },
): Scoped {
  const { scope, wantsService, changes, output } = command;
  const { members, groups } = service;
  const others = groups.slice(1);
  if (wantsService || (scope === 'all' && others.length > 0))
    return { connection: { ...connection, members }, service, isWhole: true };
  if (scope === 'machine') return inMachineGroup(connection, service);
  const sql = service.isAddingSql
    ? { group: 'sql', clusterId: undefined }
    : others.find(({ group }) => group === 'sql');
  if (scope === 'sql' && sql !== undefined) {
    output.note('Using the group sql of these members.');
    return { connection: { ...connection, members, ...sql }, service, isWhole: false };
  }
  const flags = others.map(({ group }) => `--group ${group}`);
  if (flags.length > 0 && changes)
    throw new InvalidInput(
      `the service has several groups, and this command covers one: choose it with --group default or ${flags.join(' or ')}`,
    );
  if (flags.length > 0)
    output.note(`Warning: this covers only the group default. Repeat it with ${flags.join(' and with ')}.`);
  return { connection, service, isWhole: false };
}

function inMachineGroup(connection: ConnectionOptions, service: FoundService): Scoped {
  const machine = service.groups.find(({ group }) => group === 'machine');
  if (machine === undefined)
    throw new InvalidInput(
      "no member lists the group machine, which holds a service's own state machine. For keys and SQL, use `kontiki kv` and `kontiki sql`",
    );
  return { connection: { ...connection, members: service.members, ...machine }, service, isWhole: false };
}

/** Returns the `--group` that an advised command for one group needs, if it needs one. */
export function advisedGroup({ connection, service }: Scoped): GroupId | undefined {
  return connection.group ?? (service !== null && service.groups.length > 1 ? 'default' : undefined);
}
