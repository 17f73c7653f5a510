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
  if (subject === 'machine') expect(read('out.html')).toMatch(/propose\(3\)<\/code><\/td><td><code>■ 3</);
  await kontiki('run', 'strict.yaml', ...options, '--no-report', '--json', 'again.json');
  expect(JSON.parse(read('again.json')).results).toEqual([strict]);
  const replay = await kontiki('replay', 'strict.yaml', ...options);
  for (const text of [step, 'FAULT partition', strict.violation.message])
    expect(replay.output).toContain(text);
});

it('--machine reports a bug that needs no cluster', async () => {
  const { kontiki, read } = projectWith(files);
  const { code, output } = await kontiki('run', 'mild.yaml', '--machine', 'random.mjs');
  expect(code, output).toBe(1);
  expect(output).toMatch(/Math\.random[\s\S]*HTML report/);
  await kontiki('run', 'mild.yaml', '--machine', 'random.mjs', '--report', 'out.html');
  expect(read('out.html')).toContain('Note: the state machine fails even without a cluster');
});

it('--machine is undecided if every command is refused', async () => {
  const refusing = `import { CommandRefused } from 'kontiki';\n${machine("{ throw new CommandRefused('no'); }")}`;
  const { kontiki } = projectWith({ 'calm.yaml': 'duration: 1s', 'refusing.mjs': refusing });
  const { code, output } = await kontiki('run', 'calm.yaml', '--machine', 'refusing.mjs');
  expect(code, output).toBe(1);
  expect(output).toMatch(/UNDECIDED[\s\S]*accepted no\s+command/);
});

it('--machine is undecided if commands are accepted only without the cluster', async () => {
  const rare = `import { CommandRefused } from 'kontiki';
    import { fc } from 'kontiki/lab';
    const apply = (n) => { if (n !== 377) throw new CommandRefused('no'); };
    export default { stateMachine: () => ({ apply, query() {} }), commands: fc.nat(999) };`;
  const { kontiki } = projectWith({ 'calm.yaml': 'duration: 1s', 'rare.mjs': rare });
  const { output } = await kontiki('run', 'calm.yaml', '--machine', 'rare.mjs', '--seed', '1');
  expect(output).toMatch(/UNDECIDED[\s\S]*accepted no\s+command/);
});

it('the refusal of writes that `steps-aside` expects is no outage', async () => {
  const full = (expectation: string): string => `duration: 5s
cluster: {reserve: 64KiB}
timeline: [{at: 1s, for: 3s, disk: {on: all, full: 48KiB}}]
expect: {unavailable-at-most: 2s, steps-aside: ${expectation}}`;
  const { kontiki } = projectWith({ ...files, 'expected.yaml': full('true'), 'other.yaml': full('false') });
  const { output } = await kontiki(
    'run',
    'expected.yaml',
    'other.yaml',
    '--machine',
    'machine.mjs',
    '--no-report',
  );
  expect(output).toMatch(/PASSED +expected +could not commit for +[23]\.[\s\S]*VIOLATED +other/);
});

it('--app runs a daily job during the timeline', async () => {
  const { code, output } = await projectWith({
    'alone.yaml': 'duration: 1s\ncluster: {replicas: 1}',
    'daily.mjs': "export default { app: ({ jobs }) => void jobs.schedule('bill', '0 3 * * *', () => {}) };",
  }).kontiki('run', 'alone.yaml', '--app', 'daily.mjs');
  expect(code, output).toBe(0);
});
