import type { MessagePort } from 'node:worker_threads';
import { packErrors } from './errors.ts';
import type { MemberModule } from './options.ts';
import type { MemberSettings } from './settings.ts';

/**
 * Runs the replicas of a service. Do not call it. In a bundled application, export it from the `module`, so that
 * the module and the replicas use the same copy of Kontiki.
 */
export function serveMember(port: MessagePort, settings: MemberSettings, module: MemberModule): void {
  // The replicas are most of Kontiki's code, and the application's thread seldom runs them.
  import('./member.ts').then(
    (member) => member.serveMember(port, settings, module),
    (error: unknown) => {
      port.postMessage(packErrors({ kind: 'failed', error }));
      port.postMessage({ kind: 'closed' });
    },
  );
}
