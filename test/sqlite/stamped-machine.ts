import { hooks } from 'kontiki';
import { DrivenMachine } from './driven-machine.ts';

export const stamp = { time: Date.UTC(2030, 1, 3, 4, 5, 6, 789), seed: 'ab'.repeat(32) };

/** Opens a state machine under the second rules, and runs a script on it. */
export async function stamped(sql = ''): Promise<DrivenMachine> {
  const driven = await DrivenMachine.open();
  await driven.machine[hooks].stamps?.activated?.({ from: 1, to: 1, index: 1, term: 1, stamp });
  driven.stamp = stamp;
  await driven.commit();
  await driven.exec(sql);
  return driven;
}
