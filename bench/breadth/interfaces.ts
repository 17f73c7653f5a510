// Opens the interfaces through which users call a feature. It uses only what this release and the previous one both offer.
import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { RaftNode } from 'kontiki';
import { type Service, type ServiceOptions, start } from 'kontiki/service';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { callChild, killChild } from '../support/ipc.ts';
import { type machine as application, MODULE } from './application.ts';
import { atEnd } from './measure.ts';
import type { MemberRequest } from './member-process.ts';

export const askMember = callChild<MemberRequest, { endpoint: string }>;

export const CLIENT = 'client';
export const START = '`start()`';
export const COMMAND_LINE = 'command line';
export const PROCESS = 'a process';

export async function freeAddresses(count: number): Promise<string[]> {
  return (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
}

/** With `insecure`, a standalone member makes no secret, so no release pays for TLS. */
async function standalone(directory: string): Promise<ServiceOptions> {
  const [listen] = (await freeAddresses(1)) as [string];
  return { directory, listen, insecure: true, allowStandalone: true };
}

/** Starts a standalone member with the definition, in this process. The caller closes it. */
export async function startStandalone(directory: string, options: ServiceOptions = {}): Promise<Service> {
  return start({ ...(await standalone(directory)), module: MODULE, ...options });
}

/** Returns the flags that direct a command to a member. */
export function endpointFlags({ id, address }: Service): string[] {
  return ['--endpoints', `${id}=${address}`];
}

/** Starts a member in another process. With the default module, it resolves once the member has taken a write. */
export async function forkMember(
  options: ServiceOptions,
): Promise<{ child: ChildProcess; endpoint: string }> {
  const child = fork(new URL('member-process.js', import.meta.url));
  atEnd(() => killChild(child));
  return { child, ...(await askMember(child, { kind: 'open', options })) };
}

/** Returns the options of a durable node that is alone in its cluster, except for its state machine. */
export function loneNode(): {
  id: string;
  bootstrap: { members: { id: string; address: string }[] };
  storage: ReturnType<typeof fileStorage>;
  transport: ReturnType<ReturnType<typeof memoryNetwork>['transport']>;
} {
  return {
    id: 'n0',
    bootstrap: { members: [{ id: 'n0', address: 'n0' }] },
    storage: fileStorage({ directory: 'node' }),
    transport: memoryNetwork().transport('n0'),
  };
}

/** The argument of a definition's `bind`. */
export type Target = Parameters<typeof application.bind>[0];
type StateMachine = ReturnType<typeof application.create>;

export interface Feature<Api> {
  /** The options of `start()` that the feature needs. */
  readonly options: ServiceOptions;
  ofService(service: Service): Api;
  openNode(): Promise<{ readonly api: Api; close(): Promise<unknown> }>;
}

/** Returns a definition as a feature. `module` must export it as `machine`. */
export function definitionFeature(module: URL, machine: { create(): StateMachine }): Feature<Target> {
  return {
    options: { module: fileURLToPath(module) },
    ofService: (service) => service.machine(),
    async openNode() {
      const node = await RaftNode.open({ ...loneNode(), stateMachine: machine.create() });
      await node.waitForLeader();
      return { api: node, close: () => node.close() };
    },
  };
}

/** Yields the feature on a node, through `start()`, and through a client of a member in another process. One is open at a time. */
export async function* eachInterface<Api>(feature: Feature<Api>): AsyncGenerator<{ via: string; api: Api }> {
  const node = await feature.openNode();
  yield { via: 'node', api: node.api };
  await node.close();

  const service = await startStandalone('service', feature.options);
  yield { via: START, api: feature.ofService(service) };
  await service.close();

  const { child, endpoint } = await forkMember({ ...(await standalone('member')), ...feature.options });
  const client = await start({ role: 'client', endpoints: [endpoint], module: MODULE, ...feature.options });
  yield { via: CLIENT, api: feature.ofService(client) };
  await client.close();
  await askMember(child, { kind: 'close' });
}
