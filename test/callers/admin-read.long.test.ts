import { join } from 'node:path';
import { defineStateMachine, queue } from 'kontiki';
import { expect, it, onTestFinished } from 'vitest';
import { secretDial } from '../../src/client/secret-dial.ts';
import { decodeClientAnswer } from '../../src/common/client-protocol/client-answer.ts';
import { encodeClientRequest } from '../../src/common/client-protocol/client-request.ts';
import { msgpackCodec } from '../../src/index.ts';
import { monitoredStatus } from '../../src/node/admin/monitored-status.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { endpointsOf, started } from '../service/support.ts';
import { runCli } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { SECRET } from '../transport/secrets.ts';
import { adminOf, credential } from './support.ts';

const PATIENTLY = { timeout: 60_000 };
const DATA = /ada@example\.com|code=714285|zoe@example\.com|no template/g;

function fail(message) {
  throw new Error(message);
}

const machine = defineStateMachine({
  tables: { mail: queue({ attemptsMax: 1 }) },
  commands: {
    reset(db, to, { timers }) {
      db.mail.add({ link: '/reset?code=714285' }, { id: to });
      timers.set('remind', 'zoe@example.com', 0);
    },
  },
  timers: { remind: () => fail('no template') },
});

async function service() {
  const program = { endpoints: await endpointsOf('a'), module: { machine }, thread: 'main' };
  const member = await started({ ...program, id: 'a', secret: SECRET });
  const kontiki = async (grant, ...words) => {
    const variables = {
      KONTIKI_ENDPOINTS: program.endpoints[0],
      KONTIKI_SECRET: await credential('ada', [grant]),
    };
    return runCli(words, testMachine({ variables }));
  };
  return { program, member, kontiki };
}

it('a monitor gets the counts and the notes of dead tasks and failing timers, and a reader their ids and errors', async () => {
  const { program, member, kontiki } = await service();
  const desk = machine.bind(member.machine());
  void desk.mail.work(({ payload }) => fail(`could not send ${payload.link}`));
  await desk.reset('ada@example.com');
  const statusFor = async (secret) => adminOf(program.endpoints, await secret, { group: 'machine' }).status();
  const dataFor = async (secret) => new Set(JSON.stringify(await statusFor(secret)).match(DATA)).size;
  await expect.poll(() => dataFor(SECRET), PATIENTLY).toBe(4);
  expect(await dataFor(credential('reader', ['admin:read']))).toBe(4);

  const monitor = credential('monitor', ['admin:status', 'call:*']);
  expect(await dataFor(monitor)).toBe(0);
  expect((await statusFor(monitor)).members[0].status.definition).toMatchObject({
    queues: [{ name: 'mail', dead: 1 }],
    failingTimers: { count: 1, example: { name: 'remind:[needs admin:read]' } },
  });
  const { out } = await kontiki('admin:status', 'status', '--json');
  expect([out.match(DATA), out.includes('"tasks-dead"'), out.includes('"timers-failing"')]).toEqual([
    null,
    true,
    true,
  ]);
});

it('a monitor learns that a migration has failed, but not its error', () => {
  const versions = { failedTrial: { version: 2, message: 'ada@example.com has no name' } };
  expect(monitoredStatus({ versions }).versions.failedTrial).toEqual({
    version: 2,
    message: 'the migration to version 2 has failed: [needs admin:read]',
  });
});

it('admin:read backs up a service and previews a correction, which only admin:* can make', async () => {
  const { program, member, kontiki } = await service();
  await machine.bind(member.machine()).reset('ada@example.com');
  const reader = await started({
    ...program,
    role: 'client',
    secret: await credential('ada', ['admin:read']),
  });
  const backup = join(temporaryFolder(), 'backup');
  await reader.backup(backup);
  expect((await runCli(['rows', 'mail', '--backup', backup], testMachine())).out).toContain(
    'ada@example.com',
  );

  const deletion = ['rows', 'delete', 'mail', 'ada@example.com'];
  const preview = await kontiki('admin:read', ...deletion);
  const [, phrase] = /--confirm '?([\w-]+)/.exec(preview.out + preview.err);
  expect((await kontiki('admin:read', ...deletion, '--confirm', phrase)).err).toContain(
    'lacks the grant "admin:*"',
  );
  expect(await kontiki('admin:*', ...deletion, '--confirm', phrase)).toMatchObject({ code: 0 });
});

/** Returns a function that sends a request of the protocol, in which a caller can name any session. */
async function channelTo(address, secret) {
  const dial = secretDial(secret, { clock: nodeClock(), handshakeTimeoutMs: 30_000, keepAliveMs: 10_000 });
  const [opened, waiting] = [Promise.withResolvers(), new Map()];
  const receive = (message) => {
    const answer = decodeClientAnswer(message);
    waiting.get(answer.id)?.(answer);
  };
  const channel = dial(
    { id: 'a', address },
    { group: 'default' },
    { opened: opened.resolve, closed: opened.reject, receive },
  );
  onTestFinished(() => channel.close('the test has ended'));
  await opened.promise;
  return (request) =>
    new Promise((resolve) => {
      const id = waiting.size + 1;
      waiting.set(id, resolve);
      channel.send(encodeClientRequest({ id, timeoutMs: 30_000 }, request));
    });
}

it("a caller that can only read a backup can neither use nor close another's session", async () => {
  const { member } = await service();
  const as = async (allow) => channelTo(member.address, await credential('ada', allow));
  const command = msgpackCodec().encode(['transaction', [['version', 'a', '=', 0]], [], []]);
  const use = (session) => ({ kind: 'command', session, sequence: 1, lowestUnanswered: 1, command });
  const close = (session) => ({ kind: 'close-session', session });

  const owner = await channelTo(member.address, SECRET);
  const { session } = await owner({ kind: 'open-session' });
  for (const allow of [['admin:read'], ['admin:read', 'admin:status', 'read:a', 'sql:read', 'user:*']]) {
    const reader = await as(allow);
    for (const request of [use(session), close(session)])
      expect((await reader(request)).failure).toMatchObject({
        reason: 'not-allowed',
        message: expect.stringContaining('may use no session'),
      });
  }
  expect((await owner(use(session))).kind).toBe('applied');

  for (const allow of [['read:a'], ['admin:read', 'lock:b']]) {
    const caller = await as(allow);
    const { session: own } = await caller({ kind: 'open-session' });
    expect([(await caller(use(own))).kind, (await caller(close(own))).kind]).toEqual([
      'applied',
      'session-closed',
    ]);
  }
});
