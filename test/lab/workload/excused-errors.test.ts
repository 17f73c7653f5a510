import { expect, it } from 'vitest';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { isExcused } from '../../../lab/worlds/workload/excused-errors.ts';
import {
  CommandRefused,
  InvalidOptions,
  OutcomeUnknown,
  ProposalDropped,
  ReadFailed,
  SessionExpired,
  SessionRefused,
} from '../../../src/common/errors.ts';

const scenarioOf = (text: string) => parseScenario({ text: `duration: 1s\n${text}`, file: 'a.yaml' });
const calm = scenarioOf('');
const retryFailed = (cause: Error): Error => new OutcomeUnknown('', { reason: 'retry-failed', cause });

it.each([
  new SessionExpired('result-dropped', 'the stored result cannot be decoded: wrong type', false),
  new SessionRefused('other-command', 'two commands have one number', true),
  new ProposalDropped('the codec failed', { reason: 'undecodable' }),
  new ReadFailed('the query threw', { reason: 'query-failed' }),
  new InvalidOptions(['timeoutMs: expected a number']),
  retryFailed(new SessionRefused('malformed', '', false)),
  new TypeError('x is undefined'),
])('no fault excuses %s', (error) => {
  expect(isExcused(calm, error)).toBe(false);
});

it('every run excuses an evicted result, and a retry that has timed out', () => {
  expect(isExcused(calm, new SessionExpired('result-dropped', 'its result was evicted', false))).toBe(true);
  expect(isExcused(calm, retryFailed(new ProposalDropped('', { reason: 'timed-out' })))).toBe(true);
});

it('only a run with a limit excuses a refusal for size', () => {
  const error = new ProposalDropped('', { reason: 'too-large' });
  expect(isExcused(calm, error)).toBe(false);
  expect(isExcused(scenarioOf('cluster: {limits: {request-weight: 12KiB}}'), error)).toBe(true);
});

it("a retry may fail with an error of the caller's own API", () => {
  const error = retryFailed(new CommandRefused('', { reason: 'not-active' }));
  expect(isExcused(calm, error)).toBe(false);
  expect(isExcused(calm, error, ['KONTIKI_COMMAND_REFUSED'])).toBe(true);
});
