import { PassThrough } from 'node:stream';
import { InvalidOptions } from '../../../src/common/errors.ts';
import { messageOf } from '../../../src/platform/thrown-value.ts';
import { SimulatedProcess } from '../../worlds/world/simulated/engine/process.ts';
import { Simulation } from '../../worlds/world/simulated/engine/simulation.ts';
import { Hardware } from '../../worlds/world/simulated/hardware.ts';
import { SimulatedThread } from '../../worlds/world/simulated/service/thread.ts';
import { type Exports, importAfresh, rehearse } from '../sandbox/application/fresh-modules.ts';
import { enterThread } from '../sandbox/application/thread-environment.ts';
import { FileSystem, fileSystems } from '../sandbox/files/file-system.ts';
import { machineNamed, socketRoutes } from '../sandbox/sockets/route.ts';
import type { RunContext } from './run-context.ts';

export interface ModuleToLoad<Taken> {
  /** The name of the option that has the path. */
  readonly option: string;
  readonly path: string | URL;
  readonly thread: SimulatedThread;
  /** Selects from the exports. Its error ends the test, as that of a missing file does. */
  take(exports: Exports): Taken;
  /** Takes an error of the top-level code in a run, where that code is the program. Default: the error ends the test. */
  readonly onThrown?: ((error: unknown) => void) | undefined;
}

/** Loads a module in real time, between two events. The promise stays pending if the process dies before that, or the module throws. */
export function loadModule<Taken>(
  { realWork, simulation }: RunContext,
  { option, path, thread, take, onThrown }: ModuleToLoad<Taken>,
): Promise<Taken> {
  const endTest = (error: unknown): never => {
    // The importer is the lab's own, and means nothing to the user.
    const why = messageOf(error).replace(/ imported from data:\S+/, '');
    throw new InvalidOptions([`${option}: cannot load ${path}: ${why}`]);
  };
  return new Promise((resolve) => {
    const onLoaded = (exports: Exports): void => {
      const taken = take(exports);
      simulation.schedule(0, 'a module is loaded', () => resolve(taken));
    };
    const onFailed = (error: unknown): void => {
      if (onThrown === undefined) endTest(error);
      simulation.schedule(0, 'a module has thrown', () => onThrown?.(error));
    };
    realWork.add(async () => {
      if (!thread.alive) return;
      await rehearse(path, () => spareThreadFor(thread)).catch(endTest);
      const loading = await importAfresh(path, thread).catch(onFailed);
      if (loading === undefined) return;
      if (loading.exports !== null) return onLoaded(loading.exports);
      // The rest of the top-level code runs in the simulation.
      loading.finished.then(onLoaded, onFailed).catch((error) => realWork.add(() => Promise.reject(error)));
    });
  });
}

/** Returns a thread like `model`, of a simulation that never runs. Its disk is empty, and its connections are never answered. */
function spareThreadFor(model: SimulatedThread): SimulatedThread {
  const simulation = new Simulation({ seed: 0 });
  const hardware = new Hardware({ simulation, name: 'spare', random: simulation.random });
  const thread = new SimulatedThread(
    new SimulatedProcess(simulation, 'spare'),
    'app',
    hardware.clock,
    enterThread,
  );
  const route = socketRoutes.get(model);
  if (route === undefined) return thread;
  fileSystems.set(thread, new FileSystem(thread, hardware, () => {}));
  socketRoutes.set(thread, {
    hostname: route.hostname,
    connect: (to) => ({ wire: Object.assign(new PassThrough(), { reset() {} }), local: to, remote: to }),
    listen: (port) => ({ port, close() {} }),
    addressOf: () => '127.0.0.1',
    reaches: ({ host }) => machineNamed(host) !== null,
  });
  return thread;
}
