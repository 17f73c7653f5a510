// Node.js runs this file first on every thread of the user's commands, including those of tools such as npm. It therefore
// loads the agent only when a member starts.

import { LAB_HOOKS, LAB_VARIABLE, type LabHooks } from '../../../src/platform/lab-hooks.ts';
import type { MemberSettings } from '../../../src/service/settings.ts';
import type { PreloadSetup } from '../protocol.ts';
import type { MemberParts } from './agent.ts';
import { Guard } from './guard.ts';
import { skewClocks } from './skew-clocks.ts';

function install(setup: PreloadSetup): void {
  const { member } = setup;
  const guard = new Guard(setup);
  const hooks: LabHooks = {
    checkService: (settings) => guard.checkService(settings as MemberSettings),
    checkPath: (use, path) => guard.checkPath(use, path),
    route: (address) => guard.route(address),
    async runMember(module, platform, create) {
      const { Agent } = await import('./agent.ts');
      if (member !== null) new Agent(member, { module, platform, create } as MemberParts);
    },
  };
  Reflect.defineProperty(globalThis, LAB_HOOKS, { value: hooks });
  guard.refuseEarlierReleases();
  if (member?.clockFile) skewClocks(member.clockFile);
}

const text = process.env[LAB_VARIABLE];
if (text !== undefined) install(JSON.parse(text));
