import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { packageFolder } from '../../src/tooling/package.ts';
import { Layers } from '../../tools/quick-layers.ts';
import { temporaryFolder } from '../support/folders.ts';

const TABLE = `
raft: { owns: [src/raft, test/raft], tests: [test/raft/log] }
api: { owns: [src/raft-api], tests: [test/api.test.ts] }`;
const FILES = [
  'src/raft/log.ts',
  'src/raft-api/index.ts',
  'test/api.test.ts',
  'test/raft/log/append.test.ts',
  'test/raft/log/crashes.long.test.ts',
  'test/raft/lockstep.test.ts',
];

function layersOf(table: string, files = FILES): Layers {
  const root = temporaryFolder();
  for (const file of files) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), '');
  }
  writeFileSync(join(root, 'test/quick.yaml'), table);
  return new Layers(root);
}

it('test/quick.yaml has no stale entry, and gives every source file a layer', () => {
  expect(new Layers(packageFolder).problems()).toEqual([]);
});

it.each([
  [['src/raft/deleted.ts', 'package.json'], ['raft'], ['test/raft/log/append.test.ts']],
  [['src/raft-api/index.ts'], ['api'], ['test/api.test.ts']],
  [['test/raft/lockstep.test.ts'], ['raft'], ['test/raft/lockstep.test.ts', 'test/raft/log/append.test.ts']],
  [['test/raft/log/crashes.long.test.ts'], ['raft'], ['test/raft/log/append.test.ts']],
  [['package.json'], ['raft', 'api'], ['test/api.test.ts', 'test/raft/log/append.test.ts']],
  [[], ['raft', 'api'], ['test/api.test.ts', 'test/raft/log/append.test.ts']],
])('a change of %j selects the layers %j', (changed, names, testFiles) => {
  expect(layersOf(TABLE).select(changed)).toEqual({ names, testFiles });
});

it('a moved folder, a test that is gone or slow, and a source without a layer are problems', () => {
  const table = `${TABLE}
old: { owns: [src/old], tests: [test/old.test.ts, test/raft/log/crashes.long.test.ts] }`;
  expect(layersOf(table, [...FILES, 'src/new/index.ts']).problems()).toEqual([
    'test/quick.yaml: the layer old owns src/old, which does not exist',
    'test/quick.yaml: the layer old lists test/old.test.ts, which has no test of `npm test`',
    expect.stringContaining('lists test/raft/log/crashes.long.test.ts'),
    'test/quick.yaml: no layer owns src/new/index.ts',
  ]);
});
