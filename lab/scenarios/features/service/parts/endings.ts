import type { ServicePart } from './contract.ts';

/** Checks what an application sees when its service has failed. */
export const endingsPart: ServicePart = {
  name: 'endings',
  simulate({ run }) {
    const checker = {
      name: 'service-ends',
      property: 'A service that fails logs its error, and fails both probes.',
      hasExamined: false,
    };
    const logged = new Set<unknown>();
    return {
      checkers: [checker],
      options: (options) => ({
        ...options,
        logger: { info() {}, warn() {}, error: (fields: unknown) => void logged.add(Object(fields).err) },
      }),
      onReady({ service }) {
        service.on('error', async (error) => {
          checker.hasExamined = true;
          if (!logged.has(error)) run.report(checker.name, `${service.id} did not log: ${error.message}`);
          const probes = await Promise.all([service.readiness(), service.liveness()]);
          if (probes.some(({ ok }) => ok))
            run.report(checker.name, `${service.id} has failed, but passes a probe`);
        });
      },
    };
  },
};
