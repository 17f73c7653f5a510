import { expect, it, onTestFinished, vi } from 'vitest';
import { Nodes } from '../nodes.ts';

const nodes = Nodes.perTest();

function winston(lines: string[]) {
  const write = (message) => void lines.push(message);
  const logger = { transports: [], info: write, warn: write, error: write, child: () => logger };
  return logger;
}

it('a winston logger is refused, and works through the adapter in the message', async () => {
  const lines = [];
  const { message } = await nodes.openAlone({ logger: winston(lines) }).catch((error) => error);
  const adapt = new Function(`${/const adapt = .*/.exec(message)[0]}; return adapt;`)();
  const stateMachine = { apply: () => JSON.parse('{'), query() {} };
  const node = await nodes.openAlone({ logger: adapt(winston(lines)), stateMachine });
  node.on('stopped', () => {});
  await node.propose(1).catch(() => {});
  await node.close();
  expect(lines).toEqual(
    expect.arrayContaining([expect.stringContaining('is the leader'), expect.stringMatching(/^stopped/)]),
  );
});

it.each([
  ['throws', () => JSON.parse('{')],
  ['rejects', () => Promise.reject(new Error('full'))],
])('a logger that %s stops neither the node nor the process', async (_, fail) => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const logger = { info: fail, warn: fail, error: fail, child: () => logger };
  expect(await (await nodes.openAlone({ logger })).propose(3)).toBe(3);
  expect(warn.mock.calls[0]).toMatchObject([
    expect.stringContaining('the logger threw'),
    { code: 'KONTIKI_LOGGER_FAILED' },
  ]);
});
