import { pathToFileURL } from 'node:url';
import { collectMetrics } from 'kontiki/prom-client';
import { Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { moduleWith, started } from './support.ts';

it.each(['writes', 'commands'])(
  "a service exports its worker's counts, with replicate: %s",
  async (replicate) => {
    const module = moduleWith(`
import { defineStateMachine } from 'kontiki';
export const machine = defineStateMachine({ replicate: '${replicate}', tables: {}, commands: { book() {} }, queries: { rooms: () => 0 } });`);
    const { machine } = await import(pathToFileURL(module).href);
    const service = await started({ module });
    const api = machine.bind(service.machine());
    await Promise.all([api.book(), api.book(), api.rooms()]);
    const registry = new Registry();
    collectMetrics({ registry, ...service.metrics });
    const text = await registry.metrics();
    expect(text).toMatch(
      /^raft_definition_commands_total\{.*group="machine",command="book",outcome="ok"\} 2$/m,
    );
    expect(text).toMatch(
      /^raft_definition_queries_total\{.*group="machine",query="rooms",outcome="ok"\} 1$/m,
    );
  },
);
