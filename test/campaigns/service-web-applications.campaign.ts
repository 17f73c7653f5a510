import { serviceUnderFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { type WebExample, webApplications } from '../lab/service-under-faults/web-applications.ts';
import { SEED } from '../seed.mjs';

describe.each(Object.entries<WebExample>(webApplications))('%s', (name, example) => {
  /** Runs a full round, and prints its result and its processor time. */
  async function round(isFixed: boolean) {
    const before = process.cpuUsage();
    const options = { ...example(isFixed), seed: SEED, rounds: 1, html: false } as const;
    const result = await serviceUnderFaults(options).catch((thrown) => thrown);
    const { user, system } = process.cpuUsage(before);
    console.log(
      `${name}: ${((user + system) / 1e6).toFixed(1)} processor seconds\n${result.message ?? JSON.stringify(result)}`,
    );
    return result;
  }

  it('a full round finds the bug', async () => {
    const error = await round(false);
    expect(error.message).toMatch(/^The check failed at web-applications.ts/);
    expect(error.faults).not.toEqual([]);
    expect(error.replay).not.toBeNull();
  });

  it('the corrected form passes a full round', async () => {
    const report = await round(true);
    expect(report).not.toBeInstanceOf(Error);
    expect(report.warnings).toBeUndefined();
  });
});
