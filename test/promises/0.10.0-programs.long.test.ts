import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater } from './0.3.0-workloads.ts';
import { machine, open } from './programs/0.10.0/car-park.ts';
import * as tests from './programs/0.10.0/car-park-tests.ts';

// `npm run check` compiles the programs for 0.10.0, and this test runs them (docs/reference/compatibility.md). It also
// passes in a checkout of that release.

it('a service runs an imported definition, and keeps its rows through a restart', async () => {
  const directory = temporaryFolder();
  const first = closedLater(await open(directory));
  await machine.bind(first.machine()).park({ number: 1, plate: 'A 1' });
  await first.close();

  const gate = machine.bind(closedLater(await open(directory)).machine());
  await expect(gate.park({ number: 1, plate: 'B 2' })).rejects.toMatchObject({ name: 'CommandRefused' });
  expect(await gate.plates()).toEqual(['A 1']);
});

it('a scenario has links and a fault in one direction, whose line the result gives', async () => {
  const { verdict, injections } = await tests.survivesLossyUplink();
  expect({ verdict, injections }).toMatchObject({ verdict: 'passed', injections: [{ on: ['n3'], line: 7 }] });
});

it('a saved replay string with a fingerprint repeats its failure', async () => {
  await expect(tests.replaysCarInTwoSpaces()).rejects.toThrow(
    /1\. park\(\{ number: 4, plate: 'A 1' \}\)\n {2}2\. park\(\{ number: 1, plate: 'A 1' \}\)\n\n.*'alone:1:0\/tfc#3f8abd88'/s,
  );
});
