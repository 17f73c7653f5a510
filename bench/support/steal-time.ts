import { readFileSync } from 'node:fs';

/**
 * Runs a benchmark section and prints the CPU steal time: the share of time in which the hypervisor kept this
 * virtual machine's CPUs waiting. Steal time hurts most in code that often sleeps and wakes, so it also skews
 * ratios. Only Linux reports it.
 */
export async function reportingStealTime(section: () => void | Promise<void>): Promise<void> {
  const stealPercent = watchStealTime();
  await section();
  const percent = stealPercent();
  if (percent === null || percent === 0) return;
  console.log(`  CPU steal time: the hypervisor withheld ${percent.toFixed(1)}% of this machine's CPU time.`);
}

/** Returns a function that gives the steal time since this call, in percent, or null if it is unknown. */
export function watchStealTime(): () => number | null {
  const before = readTicks();
  return () => {
    const after = readTicks();
    if (before === null || after === null || after.all === before.all) return null;
    return (100 * (after.steal - before.steal)) / (after.all - before.all);
  };
}

function readTicks(): { readonly all: number; readonly steal: number } | null {
  if (process.platform !== 'linux') return null;
  // cpu user nice system idle iowait irq softirq steal
  const ticks = readFileSync('/proc/stat', 'latin1').split(/ +/, 9).slice(1).map(Number);
  return { all: ticks.reduce((sum, one) => sum + one, 0), steal: ticks[7] ?? 0 };
}
