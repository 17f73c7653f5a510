import { appendFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { resolve, sep } from 'node:path';
import threads from 'node:worker_threads';
import type { PathUse } from '../../../src/platform/lab-hooks.ts';
import type { MemberSettings } from '../../../src/service/settings.ts';
import type { Address } from '../../../src/transport/address.ts';
import type { PreloadSetup } from '../protocol.ts';

const REFUSED_PATHS: Readonly<Record<PathUse, (path: string) => string>> = {
  storage: (path) => `opens a storage in ${path}, which is not the lab's directory`,
  'state machine': (path) =>
    `keeps a state machine in ${path}, which is not the lab's directory. Use the \`directory\` that \`machine\` is given`,
  backup: (path) =>
    `saves a backup as ${path}, where it could displace a real one. For this run, switch backups off, or save them in an instance's KONTIKI_DIRECTORY`,
};

/** Ends a program that is about to use a directory or a cluster other than the lab's. */
export class Guard {
  readonly #setup: PreloadSetup;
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

  checkPath(use: PathUse, path: string): void {
    const { member } = this.#setup;
    if (member === null || !resolve(path).startsWith(member.directory + sep))
      this.#refuse(REFUSED_PATHS[use](JSON.stringify(path)));
  }

  route({ host, port }: Address): Address {
    const route = this.#setup.routes[`${host}:${port}`];
    if (route === undefined)
      this.#refuse(`connects to ${host}:${port}, which is not in the lab's KONTIKI_ENDPOINTS`);
    const url = new URL(`tcp://${route}`);
    return { host: url.hostname, port: Number(url.port) };
  }

  /** An earlier release, for example in a bundle, calls no hooks. Its member is recognized by the data of its worker. */
  refuseEarlierReleases(): void {
    const Worker = new Proxy(threads.Worker, {
      construct: (target, args, subclass) => {
        const { port, settings } = Object(args[1]?.workerData);
        const isMember =
          port !== undefined && ['members', 'directory', 'certs'].every((key) => key in Object(settings));
        if (isMember && !this.#hasCheckedService)
          this.#refuse('uses an earlier release of Kontiki than this command');
        return Reflect.construct(target, args, subclass);
      },
    });
    Object.assign(threads, { Worker });
    syncBuiltinESMExports();
  }

  #expect(option: string, found: string | null | undefined, expected: string): void {
    if (found === expected) return;
    const variable = `KONTIKI_${option.toUpperCase()}`;
    this.#refuse(
      `sets \`${option}\` to ${JSON.stringify(found ?? null)}. Let start() take it from the lab's ${variable}`,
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
