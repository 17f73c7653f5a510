import type { RaftHost } from 'kontiki';
import type { Admin } from 'kontiki/client';
import { type Service, type ServiceOptions, start } from 'kontiki/service';
import type { Connect } from 'kontiki/sqlite';
import { onTestFinished, type TestContext } from 'vitest';
import { type FullLibrary, current as full, type Node, type Outcomes } from './0.2.0-workloads.ts';
import { releaseFolder } from './libraries.ts';
import type { ReleaseName } from './releases.ts';

// The libraries that run the applications in test/fixtures/0.3.0, and the types of that script.

export type ServiceLibrary = FullLibrary & { readonly start: typeof start };

export const current: ServiceLibrary = { ...full, start };

export const release0_3_0 = (context: TestContext) => serviceRelease('0.3.0', context);
export const release0_4_0 = (context: TestContext) => serviceRelease('0.4.0', context);
export const release0_5_0 = (context: TestContext) => serviceRelease('0.5.0', context);
export const release0_6_0 = (context: TestContext) => serviceRelease('0.6.0', context);
export const release0_7_0 = (context: TestContext) => serviceRelease('0.7.0', context);
export const release0_8_0 = (context: TestContext) => serviceRelease('0.8.0', context);
export const release0_9_0 = (context: TestContext) => serviceRelease('0.9.0', context);
export const release0_10_0 = (context: TestContext) => serviceRelease('0.10.0', context);

async function serviceRelease(name: ReleaseName, context: TestContext): Promise<ServiceLibrary> {
  const folder = await releaseFolder(name, context);
  const paths = ['', 'client/', 'storage/', 'transport/', 'coordination/', 'level/', 'sqlite/', 'service/'];
  const modules = await Promise.all(paths.map((path) => import(`${folder}/dist/src/${path}index.js`)));
  return Object.assign({ name }, ...modules);
}

export function closedLater<Closable extends { close(): unknown }>(closable: Closable): Closable {
  onTestFinished(async () => void (await closable.close()));
  return closable;
}

const fixtures = `${import.meta.dirname}/../fixtures/0.3.0`;

interface Workloads {
  openReplica(
    kontiki: ServiceLibrary,
    workload: string,
    folder: string,
    options: { connect: Connect; driver: string },
  ): Promise<{ node: Node; outcomes: Outcomes; contents(): Promise<object> }>;
  /** The option `migrations` is the number of migrations that the member is deployed with. */
  startService(
    kontiki: ServiceLibrary,
    folder: string,
    options: ServiceOptions & { driver: string; migrations: number },
  ): Promise<Service>;
  writeService(service: Service, round: number): Promise<void>;
  readService(service: Service): Promise<{ keys: unknown[]; stamps: unknown[] }>;
  openHosts(kontiki: ServiceLibrary, folder: string): Promise<[Admin, ...RaftHost[]]>;
}

export const { openReplica, startService, writeService, readService, openHosts }: Workloads = await import(
  `${fixtures}/workloads.mjs`
);
