// Node.js runs this file first on every thread of the user's commands, including those of tools such as npm. It therefore
// loads the agent only when a member starts.

import { isMainThread } from 'node:worker_threads';
import { LAB_HOOKS, LAB_VARIABLE, type LabHooks } from '../../../../src/platform/lab-hooks.ts';
import { programUrl } from '../../../../src/platform/system/node-bundle.ts';
import type { MemberSettings } from '../../../../src/service/settings.ts';
import type { MemberSetup, PreloadSetup } from '../protocol.ts';
import type { Agent } from './agent.ts';
import { Guard } from './guard.ts';
import { recordDeath } from './record-death.ts';
import { skewClocks } from './skew-clocks.ts';

function install(setup: PreloadSetup): void {
  const { member } = setup;
  const guard = new Guard(setup);
  let agent: Agent | undefined;
  let connected: Promise<void> | undefined;
  const connect = async (own: MemberSetup, isService: boolean): Promise<void> => {
    const url = programUrl(new URL('./agent.js', import.meta.url));
    const loaded: { Agent: typeof Agent } = await import(url.href);
    agent = new loaded.Agent(own, isService);
    await agent.started;
  };
  const hooks: LabHooks = {
    checkService: (settings) => guard.checkService(settings as MemberSettings),
    checkPath: (use, path) => guard.checkPath(use, path),
    route: (address) => guard.route(address),
    register: (part, kind) => guard.register(part, kind),
    async admit(parts, isService) {
      // The settings of a service were checked before its member's thread began.
      if (!(isService || guard.checkReplica(parts)) || member === null) return;
      connected ??= connect(member, isService);
      await connected;
    },
    withFaults: (disk) => agent?.withFaults(disk) ?? disk,
    withObserver: (options) => agent?.withObserver(options) ?? options,
    onOpened: (node) => agent?.onOpened(node),
  };
  Reflect.defineProperty(globalThis, LAB_HOOKS, { value: hooks });
  if (member !== null && isMainThread) recordDeath(member.deathsFile);
  if (member?.clockFile) skewClocks(member.clockFile);
}

const text = process.env[LAB_VARIABLE];
if (text !== undefined) install(JSON.parse(text));
