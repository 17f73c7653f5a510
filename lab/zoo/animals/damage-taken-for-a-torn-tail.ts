import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'damage-taken-for-a-torn-tail',
  description: 'The log is cut at the first block that is not whole, though it was acknowledged.',
  source: 'Protocol-aware recovery, FAST 2018; NATS 2.12.1',
  instrument: 'certify',
  file: 'src/storage/disk/recovery/recover.js',
  edits: [
    {
      find: '    const { floor } = records;\n    const first',
      plant:
        "    const whole = records.blocks.filter(({ intact }) => intact).sort((a, b) => a.number - b.number);\n    const unbroken = whole.filter(({ number }, place) => number === (whole[0]?.number ?? 1) + place);\n    records = { ...records, blocks: unbroken, stray: 'none', markedNumber: unbroken.at(-1)?.number ?? 0 };\n    const { floor } = records;\n    const first",
    },
  ],
};
