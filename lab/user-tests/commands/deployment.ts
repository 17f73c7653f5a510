import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { LAB_VARIABLE } from '../../../src/platform/lab-hooks.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { SandboxUnavailable } from '../../../src/tooling/sandbox-unavailable.ts';
import { freePorts } from '../../worlds/world/processes/free-ports.ts';
import type { Sandbox } from '../../worlds/world/processes/sandbox.ts';
import type { MemberSetup, PreloadSetup } from './protocol.ts';

const PRELOAD = fileURLToPath(new URL('./preload/main.cjs', import.meta.url));
/** The limit of macOS, which is the lowest. A longer path would be cut short without an error. */
const SOCKET_PATH_BYTES_MAX = 103;

/**
 * The addresses and environment variables of one run's programs.
 *
 * All instances must have the same endpoints, although each link has its own proxy. So the endpoints are ports of the lab, and
 * the members listen elsewhere. The preload redirects each connection to its link's proxy. A connection that it misses
 * cannot carry messages around a partition: it arrives at the lab, and fails the run.
 */
export class Deployment {
  readonly sandbox: Sandbox;
  readonly #endpoints = new Map<NodeId, string>();
  readonly #ports = new Map<NodeId, number>();
  readonly #servers: Server[] = [];

  constructor(sandbox: Sandbox) {
    this.sandbox = sandbox;
  }

  async open(ids: readonly NodeId[]): Promise<void> {
    const { sandbox } = this;
    // The members' ports are chosen, but still look free.
    const ports = (await freePorts(2 * ids.length)).filter((port) =>
      ids.every((id) => !sandbox.addressOf(id).endsWith(`:${port}`)),
    );
    for (const id of ids) {
      const why = `a connection to ${id} bypassed its proxy, so network faults would miss it. Only Kontiki may use KONTIKI_ENDPOINTS, in the same release as this command`;
      const server = await this.#listen({ host: '127.0.0.1', port: 0 }, (socket) => {
        socket.destroy();
        sandbox.fail(new SandboxUnavailable(why, null));
      });
      this.#endpoints.set(id, `127.0.0.1:${(server.address() as AddressInfo).port}`);
      this.#ports.set(id, ports.pop() as number);
    }
  }

  close(): void {
    for (const server of this.#servers) server.close();
  }

  /** The reason why the preload has ended a program, or null. */
  get refusal(): string | null {
    const file = this.pathOf('refusal');
    return (existsSync(file) && readFileSync(file, 'utf8').split('\n')[0]) || null;
  }

  pathOf(name: string): string {
    return resolve(this.sandbox.folder, name);
  }

  portOf(id: NodeId): number {
    return this.#ports.get(id) as number;
  }

  async acceptAgents(path: string, accept: (socket: Socket) => void): Promise<void> {
    if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX)
      throw new SandboxUnavailable(`${path} is too long for a socket: set TMPDIR to a shorter path`, null);
    await this.#listen({ path }, accept);
  }

  variablesOfInstance(member: MemberSetup): NodeJS.ProcessEnv {
    return {
      ...this.#commonVariables(member),
      KONTIKI_ROLE: 'member',
      KONTIKI_ID: member.id,
      KONTIKI_DIRECTORY: member.directory,
      KONTIKI_LISTEN: member.listen,
      PORT: String(this.portOf(member.id)),
    };
  }

  variablesOfTest(durationMs: number): NodeJS.ProcessEnv {
    return {
      ...this.#commonVariables(null),
      KONTIKI_ROLE: 'client',
      LAB_URLS: [...this.#ports.values()].map((port) => `http://127.0.0.1:${port}`).join(','),
      LAB_DURATION_MS: String(durationMs),
    };
  }

  #commonVariables(member: MemberSetup | null): NodeJS.ProcessEnv {
    const { sandbox } = this;
    const proxies = member === null ? {} : sandbox.links.routesOf(member.id);
    const routeTo = (id: NodeId): string | undefined =>
      member === null ? sandbox.addressOf(id) : proxies[sandbox.addressOf(id)];
    const setup: PreloadSetup = {
      endpoints: [...this.#endpoints].map(([id, address]) => `${id}=${address}`).join(','),
      // A node without the option `address` announces the address on which it listens.
      routes: Object.fromEntries(
        [...this.#endpoints].flatMap(([id, endpoint]) =>
          [endpoint, sandbox.addressOf(id)].map((address) => [address, routeTo(id) as string]),
        ),
      ),
      refusalFile: this.pathOf('refusal'),
      member,
    };
    return {
      // The developer's shell may name a real cluster.
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^KONTIKI_/i.test(name))),
      // `--import` would not reach the member's worker, which starts from a script.
      NODE_OPTIONS: `--require ${JSON.stringify(PRELOAD)} ${process.env.NODE_OPTIONS ?? ''}`,
      KONTIKI_ENDPOINTS: setup.endpoints,
      [LAB_VARIABLE]: JSON.stringify(setup),
    };
  }

  async #listen(address: object, accept: (socket: Socket) => void): Promise<Server> {
    const server = createServer(accept).listen(address);
    this.#servers.push(server);
    await once(server, 'listening');
    return server;
  }
}
