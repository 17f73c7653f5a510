import { defineStateMachine, InvalidOptions } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { endpointsOf, moduleWith, started } from './support.ts';

const theatre = defineStateMachine({ replicate: 'writes', tables: {}, commands: {}, queries: {} });
const MISNAMED = 'It exports a definition as `theatre`: export that as `machine`';

describe.for(['member', 'client'] as const)('a %s', (role) => {
  async function warningsFor(module: unknown): Promise<string[]> {
    const place = role === 'client' ? { role, id: 'web', endpoints: await endpointsOf('n1') } : {};
    const { log } = await started({
      ...place,
      thread: 'main',
      waitUntilReady: false,
      module: module as never,
    });
    return log.filter((line) => line.startsWith('module:'));
  }

  it.for([
    { what: 'a definition under another name', module: { theatre }, advice: MISNAMED },
    { what: 'a definition as the module', module: theatre, advice: 'pass `{ machine: definition }`' },
    {
      what: 'a function under another name',
      module: { counter: () => ({}) },
      advice: 'expected it to export',
    },
    {
      what: 'exports inside `default`',
      module: { default: { machine: theatre } },
      advice: 'expected it to export',
    },
  ])('does not start with $what', async ({ module, advice }) => {
    await expect(warningsFor(module)).rejects.toMatchObject({
      constructor: InvalidOptions,
      message: expect.stringContaining(advice),
    });
  });

  it('warns of a definition under another name, if the module has a known export too', async () => {
    expect(await warningsFor({ theatre, node: () => ({}) })).toEqual([
      `module: the service runs without your state machine. ${MISNAMED}`,
    ]);
  });

  it.for([
    { what: 'no exports', module: {} },
    { what: 'a hook that is left out, beside another export', module: { tls: undefined, port: 80 } },
    { what: 'only a setting', module: { allowClientBackups: true } },
    { what: 'a definition under both names', module: { theatre, machine: theatre } },
  ])('starts without a warning if the module has $what', async ({ module }) => {
    expect(await warningsFor(module)).toEqual([]);
  });
});

it("a member's worker warns of a definition under another name in a file", async () => {
  const { log } = await started({
    module: moduleWith(`import { defineStateMachine } from 'kontiki';
      export const theatre = defineStateMachine({ replicate: 'writes', tables: {}, commands: {}, queries: {} });
      export const node = () => ({});`),
  });
  expect(log).toContainEqual(expect.stringContaining(MISNAMED));
});
