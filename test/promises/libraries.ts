import { existsSync } from 'node:fs';
import * as main from 'kontiki';
import * as client from 'kontiki/client';
import * as coordination from 'kontiki/coordination';
import * as level from 'kontiki/level';
import { RaftCore } from 'kontiki/raft';
import { start } from 'kontiki/service';
import * as sqlite from 'kontiki/sqlite';
import * as storage from 'kontiki/storage';
import * as transport from 'kontiki/transport';
import { onTestFinished, type TestContext } from 'vitest';
import { definedHooksOf } from '../../src/definition/replica/plugin/internals.ts';
import { builtRelease, noHistory, previousRelease, type ReleaseName } from '../../tools/releases.ts';

export const current = {
  ...client,
  ...coordination,
  ...level,
  ...sqlite,
  ...main,
  ...storage,
  ...transport,
  RaftCore,
  start,
  name: 'this build',
};

/** The exports of one build. A release gets the types of the current code, although it lacks later additions. */
export type Library = typeof current;

/**
 * This build, whose definitions add no secret for their cursors to old data. That secret is random, and without it their digests
 * and snapshots can be compared byte for byte with those of a release.
 */
export const withoutCursorSecret: Library = {
  ...current,
  defineStateMachine(options) {
    const definition = main.defineStateMachine(options);
    const create = (): ReturnType<typeof definition.create> => {
      const machine = definition.create();
      const evaluation = definedHooksOf(machine[main.hooks])?.evaluation;
      if (evaluation === undefined) return machine;
      const { draft } = evaluation;
      evaluation.draft = ({ newSecret: _, ...context }) => draft(context);
      evaluation.areCursorsBehind = () => false;
      return machine;
    };
    return { ...definition, create };
  },
};

const FOLDERS = 'client coordination level sqlite . storage storage-api transport raft-api service'.split(
  ' ',
);

/** Returns the folder of a built release, or skips the test if the repository does not have its commit. */
export async function releaseFolder(name: ReleaseName, context: TestContext): Promise<string> {
  return (await builtRelease(name)) ?? context.skip(noHistory);
}

export async function loadRelease(name: ReleaseName, context: TestContext): Promise<Library> {
  const folder = await releaseFolder(name, context);
  const files = FOLDERS.map((one) => `${folder}/dist/src/${one}/index.js`).filter((file) => existsSync(file));
  return Object.assign({}, ...(await Promise.all(files.map((file) => import(file)))), { name });
}

export const loadPrevious = (context: TestContext): Promise<Library> => loadRelease(previousRelease, context);

/** The cases of a test in which something passes from one build to the other. */
export const directions = [
  { from: 'the previous release', to: 'this build' },
  { from: 'this build', to: 'the previous release' },
] as const;

/** Returns the two builds of a direction, in its order. */
export async function loadBoth(
  { from }: (typeof directions)[number],
  context: TestContext,
): Promise<[Library, Library]> {
  const previous = await loadPrevious(context);
  return from === 'this build' ? [current, previous] : [previous, current];
}

export function closedLater<Closable extends { close(): unknown }>(closable: Closable): Closable {
  onTestFinished(async () => void (await closable.close()));
  return closable;
}
