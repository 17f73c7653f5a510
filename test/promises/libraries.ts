import * as main from 'kontiki';
import { connect } from 'kontiki/client';
import * as storage from 'kontiki/storage';
import * as transport from 'kontiki/transport';
import type { TestContext } from 'vitest';
import { builtRelease, noHistory, type ReleaseName } from './releases.ts';

/** The exports of one version of Kontiki. The second release has the types of the current code, except for later additions. */
export type Library = typeof main &
  typeof storage &
  typeof transport & { readonly connect: typeof connect; readonly name: ReleaseName | 'current' };

export const current: Library = { ...main, ...storage, ...transport, connect, name: 'current' };

/** Returns the folder of a built release, or skips the test if the repository does not have its commit. */
export async function releaseFolder(name: ReleaseName, context: TestContext): Promise<string> {
  return (await builtRelease(name)) ?? context.skip(noHistory);
}

export const secondFolder = (context: TestContext): Promise<string> => releaseFolder('second', context);

export async function secondRelease(context: TestContext): Promise<Library> {
  const folder = await secondFolder(context);
  const paths = ['client/', '', 'storage/', 'transport/'].map((path) => `${folder}/dist/src/${path}index.js`);
  return Object.assign({ name: 'second' }, ...(await Promise.all(paths.map((path) => import(path)))));
}
