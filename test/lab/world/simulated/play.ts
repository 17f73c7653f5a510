import type { Simulation } from '../../../../lab/worlds/world/simulated/engine/simulation.ts';

/** Runs a simulation until the script finishes, and returns the script's result or rethrows its error. */
export async function play<T>(simulation: Simulation, script: () => Promise<T>): Promise<T> {
  let settle: (() => T) | null = null;
  script().then(
    (value) => {
      settle = () => value;
    },
    (error: unknown) => {
      settle = () => {
        throw error;
      };
    },
  );
  const reason = await simulation.run({ when: () => settle !== null });
  if (settle === null) throw new Error(`the script hangs: the simulation stopped, reason '${reason}'`);
  return (settle as () => T)();
}

/** Runs the simulation for `us` microseconds, and returns the state of the promise. */
export async function stateAfter(
  simulation: Simulation,
  promise: Promise<unknown>,
  us: number,
): Promise<'pending' | 'resolved' | 'rejected'> {
  let state: 'pending' | 'resolved' | 'rejected' = 'pending';
  promise.then(
    () => {
      state = 'resolved';
    },
    () => {
      state = 'rejected';
    },
  );
  await simulation.run({ atUs: simulation.nowUs + us });
  return state;
}
