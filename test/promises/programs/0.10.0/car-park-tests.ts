import { fc, parseScenario, type RunResult, runScenario, underFaults } from 'kontiki/lab';
import { machine } from './car-park.ts';

// The tests of the car park, as a user of 0.10.0 writes them.

const farMember = `
duration: 3s
network:
  links:
    - {on: n3, from: [n1, n2], latency: 20ms..25ms}
timeline:
  - {at: 1s, for: 1s, network: {on: n3, direction: outgoing, loss: 50%}}
`;

export const survivesLossyUplink = (): Promise<RunResult> =>
  runScenario(parseScenario(farMember), { seed: 1 });

/** 0.10.0 printed this string, which ends with a fingerprint. */
export const replaysCarInTwoSpaces = () =>
  underFaults({
    stateMachine: machine,
    commands: { park: fc.record({ number: fc.nat(5), plate: fc.constantFrom('A 1', 'B 2') }) },
    invariant: (db) => new Set(db.spaces.list().map(({ plate }) => plate)).size === db.spaces.list().length,
    replay: 'alone:1:0/tfc#3f8abd88',
  });
