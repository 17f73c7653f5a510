import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { findProgram } from './browser.ts';

const executable = findProgram(['firefox-esr', 'firefox']);

/** These turn off the connections that Firefox makes by itself. The tests use addresses, so it needs no DNS either. */
const PREFERENCES = {
  'app.normandy.enabled': false,
  'app.update.disabledForTesting': true,
  'browser.newtabpage.enabled': false,
  'browser.region.network.url': '',
  'browser.region.update.enabled': false,
  'browser.safebrowsing.blockedURIs.enabled': false,
  'browser.safebrowsing.downloads.enabled': false,
  'browser.safebrowsing.malware.enabled': false,
  'browser.safebrowsing.phishing.enabled': false,
  'browser.search.update': false,
  'browser.startup.homepage_override.mstone': 'ignore',
  'browser.topsites.contile.enabled': false,
  'datareporting.healthreport.uploadEnabled': false,
  'datareporting.policy.dataSubmissionEnabled': false,
  'datareporting.usage.uploadEnabled': false,
  'dom.push.connection.enabled': false,
  'extensions.getAddons.cache.enabled': false,
  'extensions.systemAddon.update.enabled': false,
  'extensions.update.enabled': false,
  'media.gmp-manager.updateEnabled': false,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
  'network.dns.disabled': true,
  'network.proxy.type': 0,
  'network.trr.mode': 5,
  'services.settings.server': 'data:,#remote-settings-dummy/v1',
  'toolkit.telemetry.enabled': false,
};

export interface FirefoxPage {
  goto(url: string): Promise<unknown>;
  /** Returns the value of an expression, which must be a string, a number or a boolean. */
  evaluate(expression: string): Promise<unknown>;
}

/** Like `itInBrowser`, for Firefox, which it drives over WebDriver BiDi. The test also fails if the page logs an error. */
export function itInFirefox(name: string, run: (page: FirefoxPage) => Promise<void>): void {
  // `.ci/run browser` selects the tests by this prefix.
  it(`in Firefox: ${name}`, async ({ skip }) => {
    if (executable === null) return skip('Firefox is not installed; on Debian: apt-get install firefox-esr');
    const socket = new WebSocket(`${await launch(executable)}/session`);
    const [answers, errors] = [[] as PromiseWithResolvers<unknown>[], [] as string[]];
    socket.addEventListener('message', ({ data }) => {
      const { type, id, result, message, params } = JSON.parse(data);
      if (type === 'success') answers[id]?.resolve(result);
      else if (type === 'error') answers[id]?.reject(new Error(message));
      else if (params.level === 'error') errors.push(params.text);
    });
    const send = (method: string, params: object) => {
      const answer = Promise.withResolvers();
      socket.send(JSON.stringify({ id: answers.push(answer) - 1, method, params }));
      return answer.promise;
    };
    await once(socket, 'open');
    await send('session.new', { capabilities: {} });
    await send('session.subscribe', { events: ['log.entryAdded'] });
    const { context } = await send('browsingContext.create', { type: 'tab' });
    await run({
      goto: (url) => send('browsingContext.navigate', { context, url, wait: 'complete' }),
      async evaluate(expression) {
        const { result, exceptionDetails } = await send('script.evaluate', {
          expression,
          target: { context },
          awaitPromise: true,
        });
        if (exceptionDetails !== undefined) throw new Error(exceptionDetails.text);
        return result.value;
      },
    });
    socket.close();
    expect(errors).toEqual([]);
  });
}

/** Starts Firefox with a new profile until the end of the test, and returns the address of its BiDi server. */
async function launch(program: string): Promise<string> {
  const profile = temporaryFolder();
  const lines = Object.entries(PREFERENCES).map(
    ([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});`,
  );
  writeFileSync(join(profile, 'user.js'), lines.join('\n'));
  // Without the variable, a release of Firefox ignores `services.settings.server`.
  const env = {
    ...process.env,
    HOME: profile,
    MOZ_REMOTE_SETTINGS_DEVTOOLS: '1',
    MOZ_CRASHREPORTER_DISABLE: '1',
  };
  const args = ['--headless', '--no-remote', '--profile', profile, '--remote-debugging-port', '0'];
  const firefox = spawn(program, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  const closed = once(firefox, 'close');
  onTestFinished(async () => {
    firefox.kill();
    await closed;
  });
  const listening = Promise.withResolvers<string>();
  createInterface(firefox.stderr).on('line', (line) => {
    const [, address] = /WebDriver BiDi listening on (\S+)/.exec(line) ?? [];
    if (address !== undefined) listening.resolve(address);
  });
  firefox.on('exit', (code) => listening.reject(new Error(`Firefox has exited with ${code}`)));
  return listening.promise;
}
