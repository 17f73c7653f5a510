import { readFileSync } from 'node:fs';

/**
 * Runs a section, and says for how much of it the host of a virtual machine let its processors wait. That slows most what sleeps and is
 * woken often, so ratios move with it too. Only Linux tells.
 */
export async function tellingWithheldTime(section: () => void | Promise<void>): Promise<void> {
  const before = readTicks();
  await section();
  const after = readTicks();
  if (before === null || after === null || after.withheld === before.withheld) return;
  const percent = (100 * (after.withheld - before.withheld)) / (after.all - before.all);
  console.log(`  This machine's host withheld ${percent.toFixed(1)}% of the processors' time.`);
}

function readTicks(): { readonly all: number; readonly withheld: number } | null {
  if (process.platform !== 'linux') return null;
  // cpu user nice system idle iowait irq softirq steal
  const ticks = readFileSync('/proc/stat', 'latin1').split(/ +/, 9).slice(1).map(Number);
  return { all: ticks.reduce((sum, one) => sum + one, 0), withheld: ticks[7] ?? 0 };
}
