import { appendFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve, sep } from 'node:path';
import type { PartKind, PathUse, ReplicaParts } from '../../../../src/platform/lab-hooks.ts';
import type { MemberSettings } from '../../../../src/service/settings.ts';
import { type Address, formatAddress } from '../../../../src/transport/address.ts';
import type { PreloadSetup } from '../protocol.ts';

const REFUSED_PATHS: Readonly<Record<PathUse, (path: string) => string>> = {
  storage: (path) =>
    `opens a storage in ${path}, which is not the lab's directory. Give fileStorage the lab's KONTIKI_DIRECTORY, or a folder in it`,
  'state machine': (path) =>
    `keeps a state machine in ${path}, which is not the lab's directory. Use the \`directory\` that \`machine\` is given`,
  backup: (path) =>
    `saves a backup as ${path}, where it could displace a real one. For this run, switch backups off, or save them in an instance's KONTIKI_DIRECTORY`,
  recovery: (path) =>
    `restores or recovers a cluster with ${path}, which is not in the lab's directory. For this run, skip that, or use folders in an instance's KONTIKI_DIRECTORY`,
};

/** Follows the links in an absolute path, whose end need not exist. On macOS, the temporary folder lies behind a link. */
function realPathOf(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path === dirname(path) ? path : join(realPathOf(dirname(path)), basename(path));
  }
}

/** Ends a program that is about to use a directory or a cluster other than the lab's. */
export class Guard {
  readonly #setup: PreloadSetup;
  readonly #kinds = new WeakMap<object, PartKind>();
  #hasCheckedService = false;

  constructor(setup: PreloadSetup) {
    this.#setup = setup;
  }

  checkService(settings: MemberSettings): void {
    const { member, endpoints } = this.#setup;
    this.#hasCheckedService = true;
    if (settings.isTemporary)
      this.#refuse("starts a `temporary` member, which is not part of the lab's cluster");
    const listed = settings.members?.map(({ id, address }) => `${id}=${address}`).join(',');
    this.#expect('endpoints', listed, endpoints);
    if (settings.role === 'client') return;
    if (member === null) this.#refuse('starts a member, but may only be a client');
    for (const name of ['id', 'directory', 'listen'] as const)
      this.#expect(name, settings[name], member[name]);
  }

  register(part: object, kind: PartKind): void {
    this.#kinds.set(part, kind);
  }

  /**
   * Checks a node or a host that the program opens itself, and returns whether it is the lab's member. One that lies wholly in
   * memory can reach no deployment. One beside a service is left to the checks of its paths and connections.
   */
  checkReplica({ id, storage, transport }: ReplicaParts): boolean {
    const { member } = this.#setup;
    const [stored, served] = [this.#kinds.get(storage), this.#kinds.get(transport)];
    if (this.#hasCheckedService || (stored === 'memory' && served === 'memory')) return false;
    if (member === null) this.#refuse('opens a replica, but may only be a client');
    if (typeof stored !== 'object' || !('directory' in stored))
      this.#refuse(
        'gives its replica a storage other than fileStorage, which the lab can neither guard nor inject faults into. Use fileStorage for this run, and test a custom storage with certify() of kontiki/lab',
      );
    if (typeof served !== 'object' || !('listen' in served))
      this.#refuse(
        'gives its replica a transport other than tcpTransport, which the lab can neither guard nor inject faults into. Use tcpTransport for this run',
      );
    this.checkPath('storage', stored.directory);
    this.#expect('id', id, member.id);
    this.#expect('listen', formatAddress(served.listen), member.listen);
    return true;
  }

  checkPath(use: PathUse, path: string): void {
    const { member } = this.#setup;
    if (member === null || !(realPathOf(resolve(path)) + sep).startsWith(realPathOf(member.directory) + sep))
      this.#refuse(REFUSED_PATHS[use](JSON.stringify(path)));
  }

  route({ host, port }: Address): Address {
    const route = this.#setup.routes[`${host}:${port}`];
    if (route === undefined)
      this.#refuse(`connects to ${host}:${port}, which is not in the lab's KONTIKI_ENDPOINTS`);
    const url = new URL(`tcp://${route}`);
    return { host: url.hostname, port: Number(url.port) };
  }

  #expect(option: string, found: string | null | undefined, expected: string): void {
    if (found === expected) return;
    const variable = `KONTIKI_${option.toUpperCase()}`;
    this.#refuse(
      `sets \`${option}\` to ${JSON.stringify(found ?? null)}. ${this.#hasCheckedService ? 'Let start() take' : 'Take'} it from the lab's ${variable}`,
    );
  }

  /** The program could catch an error, and in a worker `process.exit` would end only that thread. */
  #refuse(why: string): never {
    const { member, refusalFile } = this.#setup;
    appendFileSync(refusalFile, `${member === null ? '--test' : '--command'}: the program ${why}\n`);
    process.kill(process.pid, 'SIGKILL');
    throw new Error(`the program ${why}`);
  }
}
