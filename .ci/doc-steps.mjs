// Helpers that follow a documentation page as a reader would: they run its commands, save its files and start
// its servers.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

/** Returns the code blocks in the given language from one section of a Markdown page. */
export function codeBlocks(page, section, language) {
  const text = sectionOf(page, section);
  const found = [...text.matchAll(new RegExp(`\`\`\`${language}\\n([\\s\\S]*?)\`\`\``, 'g'))];
  if (found.length === 0) throw new Error(`${page} has no ${language} code block under "${section}"`);
  return found.map(([, code]) => code);
}

export function sectionOf(page, section) {
  const parts = readFileSync(page, 'utf8').split(/^## /m);
  return parts.find((part) => part.startsWith(`${section}\n`)) ?? '';
}

/** Runs a shell command and returns its output. Throws unless it exits with `expectedStatus`. */
export function runShell(command, folder, expectedStatus = 0) {
  const startedAt = performance.now();
  const { status, stdout, stderr } = spawnSync('bash', ['-ec', command], { cwd: folder, encoding: 'utf8' });
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1).padStart(5);
  console.log(`${seconds} s  ${command.trimEnd().replaceAll('\n', '; ')}`);
  if (status !== expectedStatus)
    throw new Error(`the command exited with code ${status}:\n${stdout}\n${stderr}`);
  return { stdout, stderr };
}

export function expectIn(text, wanted) {
  if (!text.includes(wanted)) throw new Error(`expected ${JSON.stringify(wanted)} in:\n${text}`);
}

/**
 * Retries a request for up to a minute and returns the response body. A cluster takes a moment to start
 * listening.
 */
export async function fetchWithRetry(url, method = 'GET') {
  for (let second = 0; second < 60; second += 1) {
    const response = await fetch(url, { method }).catch(() => null);
    if (response?.ok) return response.text();
    await setTimeout(1_000);
  }
  throw new Error(`no successful response from ${url} within a minute`);
}

/** Manages long-running programs. Each runs in its own process group, as if in a separate terminal. */
export class Terminals {
  #folder;
  #running = new Map();

  constructor(folder) {
    this.#folder = folder;
  }

  start(...args) {
    this.startWith({}, ...args);
  }

  startWith(variables, ...args) {
    const env = { ...process.env, ...variables };
    const child = spawn(process.execPath, args, { cwd: this.#folder, env, stdio: 'inherit', detached: true });
    this.#running.set(args.join(' '), { child, ended: once(child, 'exit') });
  }

  /** Sends SIGINT to the program's process group, as Ctrl-C in a terminal does, and waits for it to exit. */
  async stop(...args) {
    const { child } = this.#running.get(args.join(' '));
    if (child.exitCode === null) process.kill(-child.pid, 'SIGINT');
    await this.ended(...args);
  }

  async stopAll() {
    await Promise.all([...this.#running.keys()].map((name) => this.stop(...name.split(' '))));
  }

  /** Waits for the program to exit, and throws unless its exit code is 0. */
  async ended(...args) {
    const name = args.join(' ');
    const { ended } = this.#running.get(name);
    this.#running.delete(name);
    const [code, signal] = await ended;
    if (code !== 0) throw new Error(`${name} exited with ${code ?? signal}`);
  }

  /** Kills any programs that are still running after a failure. */
  killAll() {
    for (const { child } of this.#running.values()) {
      if (child.exitCode === null) process.kill(-child.pid, 'SIGKILL');
    }
  }
}
