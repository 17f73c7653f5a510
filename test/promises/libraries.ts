import * as main from 'kontiki';
import { connect } from 'kontiki/client';
import * as storage from 'kontiki/storage';
import * as transport from 'kontiki/transport';
import type { TestContext } from 'vitest';
import { builtRelease, noHistory, type ReleaseName } from './releases.ts';

/** The exports of one version of Kontiki. 0.1.0-2 has the types of the current code, except for later additions. */
export type Library = typeof main &
  typeof storage &
  typeof transport & { readonly connect: typeof connect; readonly name: ReleaseName | 'current' };

export const current: Library = { ...main, ...storage, ...transport, connect, name: 'current' };

/** Returns the folder of a built release, or skips the test if the repository does not have its commit. */
export async function releaseFolder(name: ReleaseName, context: TestContext): Promise<string> {
  return (await builtRelease(name)) ?? context.skip(noHistory);
}

export const folder0_1_0_2 = (context: TestContext): Promise<string> => releaseFolder('0.1.0-2', context);

export async function release0_1_0_2(context: TestContext): Promise<Library> {
  const folder = await folder0_1_0_2(context);
  const paths = ['client/', '', 'storage/', 'transport/'].map((path) => `${folder}/dist/src/${path}index.js`);
  return Object.assign({ name: '0.1.0-2' }, ...(await Promise.all(paths.map((path) => import(path)))));
}
