import { expect, it } from 'vitest';
import { RECENT_FEATURES } from '../../../lab/scenarios/features/slots.ts';
import { packageVersion } from '../../../src/tooling/package.ts';

it('the recent features are those of the latest two releases', () => {
  const minorOf = (version: string): number => Number(version.split('.')[1]);
  const older = RECENT_FEATURES.filter(({ since }) => minorOf(packageVersion()) - minorOf(since) > 1);
  expect(older.map(({ feature }) => feature.name)).toEqual([]);
});
