import { connect } from '../../../../src/client/index.ts';
import { Closed, InvalidOptions } from '../../../../src/common/errors.ts';
import { RaftHost } from '../../../../src/host/raft-host.ts';
import { RaftNode } from '../../../../src/node/raft-node.ts';
import { snapshotPolicy } from '../../../../src/node/snapshots/snapshot-policy.ts';
import { memoryStorage } from '../../../../src/storage/memory.ts';
import { TransportFailed } from '../../../../src/transport/errors.ts';
import { memoryNetwork } from '../../../../src/transport/memory.ts';
import { tcpSettings } from '../../../../src/transport/tcp-settings.ts';
import { KvStateMachine } from '../../../worlds/workload/kv.ts';
import type { KvNode } from '../../../worlds/world/simulated/checked-group.ts';
import type { Caller, ErrorClass } from './caller.ts';

/** Wrong values, by the name of the option or argument that the error must mention. */
type WrongValues = Readonly<Record<string, readonly unknown[]>>;

const notCounts = [0, -1, 1.5, '10', Number.NaN];
const notIds = ['', 'a b', 7];
const member = { id: 'm1', address: 'm1:7001' };
const notMembers = [[], [null], [member, member], [{ id: 'a b', address: 'a:1' }], [{ id: 'm1' }]];
/** Has the form of a certificate, so that the checks go on to its content. */
const pem = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
const notTls = [
  'on',
  {},
  { ca: 'ca.pem', key: pem, cert: pem },
  { ca: [pem], key: Buffer.from(pem), cert: pem },
  { ca: pem, key: pem, cert: pem, isOf: true, plain: 'yes' },
  () => Promise.resolve({}),
];

const nodeOptions: WrongValues = {
  id: notIds,
  group: notIds,
  storage: [{}],
  stateMachine: [{}, { apply() {}, query() {}, restore: 1 }],
  bootstrap: [[], ...notMembers.map((members) => ({ members })), { members: [{ id: 'm2', address: 'm2' }] }],
  join: [[], {}, { seeds: [member] }],
  address: ['', 1],
  metadata: [[], { zone: 1 }],
  snapshots: [{}, { due() {}, keepEntries: -1 }],
  codec: [{}],
  raft: [1, { heartbeat: 1 }, { heartbeatIntervalMs: 100_000 }, { electionTimeoutMinMs: -1 }],
  requestTimeoutMs: notCounts,
  sessionTimeoutMs: [0, 3],
  sessionWindow: [0, 100_000],
  sessionTimeStepMaxMs: [3_600_000],
  readConsistency: ['strong', 'lease'],
  serveClients: ['yes'],
  forwardProposals: [1],
  observer: [{}],
  platform: [1, {}],
  bootsrap: [{}],
};
const hostOptions: WrongValues = { id: notIds, transport: [{}], logger: [{}], group: ['a'] };
const clientOptions: WrongValues = {
  members: notMembers,
  group: notIds,
  queryCodec: [{}],
  pendingRequestsMax: notCounts,
  readConsistency: ['strong'],
  whenClusterChanges: ['retry'],
  reconnect: [1, { toMs: 0 }, { to: 1 }],
  platform: [1, { dial: 1 }, { network: {} }],
  tls: notTls,
};
const tcpOptions: WrongValues = {
  listen: ['m1', 'm1:70000', '::1:7001', '[::1', ':', 7001],
  advertise: ['m1'],
  frameBytesMax: notCounts,
  reconnect: [1, { fromMs: 100, toMs: 10 }],
  tls: notTls,
};
const changes: WrongValues = {
  add: [{}, ['n9'], [{ id: 'a b' }], [{ id: 'n9', role: 'witness' }], [{ id: 'n9', adress: 'n9:1' }]],
  update: [[{ id: 'n1', metadata: { zone: 1 } }], [{ id: 'n1', address: 'a:1', adress: 'b:1' }]],
  replace: [[{ id: 'n1', with: { id: 'n9' } }], [{ id: 'n1', by: { id: 'n9', incarnation: '1' } }]],
  remove: ['n1', [1]],
  delete: [['n1']],
};
const token = { id: '1.0123456789abcdef', unanswered: [], nextSequence: 9, window: 2 };
const tokens: WrongValues = { id: ['1'], nextSequence: notCounts, window: [0], unanswered: [1, [9], [1]] };
const readOptions: WrongValues = { timeoutMs: [0, '1'], maxStalenessMs: [-1, 10] };

interface WrongCall {
  readonly name: string;
  readonly values: WrongValues;
  readonly error: ErrorClass;
  /** Makes the call with one wrong value. */
  readonly make: (wrong: object, node: KvNode) => unknown;
}

/** Calls the API with one invalid value. The call must be refused with an error that names it, and do nothing. */
export async function misuse(caller: Caller): Promise<void> {
  // A wrong call costs almost nothing, and there are many.
  for (let count = 0; count < 3; count += 1) {
    const { name, values, error: expected, make } = caller.pick(wrongCalls(caller));
    const [key, choices] = caller.pick(Object.entries(values));
    const wrong = { [key]: caller.pick(choices) };
    await caller.call(caller.anyMember(), { name, errors: [] }, async (node) => {
      const { lastIndex } = node.status();
      const ending = (async () => make(wrong, node))().then(
        () => 'was accepted',
        (error: unknown) => error,
      );
      caller.examines('only-what-was-asked', 'names-the-cause');
      const call = `${name} with the invalid ${key} ${JSON.stringify(wrong[key])}`;
      if (node.status().lastIndex !== lastIndex)
        caller.report('only-what-was-asked', `${call} changed the log`);
      const error = await ending;
      if (!(error instanceof Closed || (error instanceof expected && error.message.includes(key))))
        caller.report('names-the-cause', `${call}: ${error}`);
    });
  }
}

function wrongCalls({ options: { clock, random } }: Caller): WrongCall[] {
  const network = memoryNetwork({ clock });
  const platform = { clock, random };
  const server = {
    id: member.id,
    storage: memoryStorage({ random }),
    transport: network.transport(member.address),
    platform,
  };
  const call = (
    name: string,
    values: WrongValues,
    error: ErrorClass,
    make: WrongCall['make'],
  ): WrongCall => ({ name, values, error, make });
  const open = call('RaftNode.open()', nodeOptions, InvalidOptions, (wrong) =>
    RaftNode.open({ ...server, stateMachine: new KvStateMachine(), ...wrong }),
  );
  return [
    open,
    open,
    call('RaftHost.open()', hostOptions, InvalidOptions, (wrong) => RaftHost.open({ ...server, ...wrong })),
    call('host.open()', { id: ['m2'], bootstrap: [[]] }, InvalidOptions, async (wrong) => {
      const host = await RaftHost.open(server);
      await host.open('a', { stateMachine: new KvStateMachine(), ...wrong }).finally(() => host.close());
    }),
    call('connect()', clientOptions, InvalidOptions, (wrong) =>
      connect({ members: [member], platform: { ...platform, dial: network.dial }, ...wrong }),
    ),
    // This is the validation of `tcpTransport`. It opens no socket, even if it accepts the options.
    call('tcpTransport()', tcpOptions, TransportFailed, (wrong) =>
      tcpSettings({ listen: member.address, platform, ...wrong }),
    ),
    call('snapshotPolicy()', { entries: notCounts, keepEntries: [-1] }, InvalidOptions, snapshotPolicy),
    call('changeMembership()', changes, InvalidOptions, (wrong, node) => node.changeMembership(wrong)),
    call('session()', tokens, RangeError, (wrong, node) => node.session({ resume: { ...token, ...wrong } })),
    call('read()', readOptions, RangeError, (wrong, node) => node.read({ kind: 'read', key: '' }, wrong)),
  ];
}
