import { expect, it } from 'vitest';
import { projectWith } from './subject-project.ts';

const cutOff = (expectations: string): string =>
  `duration: 5s\ntimeline: [{at: 1s, for: 3s, partition: leader}]\nexpect: {${expectations}}`;
const machine = (result: string): string => `import { fc } from 'kontiki/lab';
export default { commands: fc.nat(5), stateMachine: () => ({ apply: (amount) => ${result}, query() {} }) };`;
const files = {
  'mild.yaml': cutOff('unavailable-at-most: 2500ms, new-leader-within: 2500ms'),
  'strict.yaml': cutOff('unavailable-at-most: 300ms'),
  'app.mjs': "export default { durationMs: 5000, app: ({ kv }) => kv.put('only', 1) };",
  'machine.mjs': machine('amount'),
  'random.mjs': machine('Math.random()'),
};

it.each([
  ['app', "kv.put('only', 1)"],
  ['machine', 'applied entry'],
])('--%s enforces `expect`, repeats a seed, and has reports and a replay', async (subject, step) => {
  const { kontiki, read } = projectWith(files);
  const options = [`--${subject}`, `${subject}.mjs`];
  const reports = ['--json', 'both.json', '--junit', 'out.xml', '--report', 'out.html'];
  const { code, output } = await kontiki('run', 'mild.yaml', 'strict.yaml', ...options, ...reports);
  expect(code, output).toBe(1);
  const [mild, strict] = JSON.parse(read('both.json')).results;
  expect(mild.verdict).toBe('passed');
  expect(mild.checkers).toContainEqual(expect.objectContaining({ name: 'new-leader-within', passed: true }));
  expect(strict.violation.checker).toBe('unavailable-at-most');
  for (const file of ['out.xml', 'out.html'])
    expect(read(file)).toContain(`kontiki run strict.yaml --seed 1 ${options.join(' ')}`);
  await kontiki('run', 'strict.yaml', ...options, '--no-report', '--json', 'again.json');
  expect(JSON.parse(read('again.json')).results).toEqual([strict]);
  const replay = await kontiki('replay', 'strict.yaml', ...options);
  for (const text of [step, 'FAULT partition', strict.violation.message])
    expect(replay.output).toContain(text);
});

it('--machine reports a bug that needs no cluster', async () => {
  const { code, output } = await projectWith(files).kontiki('run', 'mild.yaml', '--machine', 'random.mjs');
  expect(code, output).toBe(1);
  expect(output).toMatch(/Math\.random[\s\S]*HTML report/);
});
