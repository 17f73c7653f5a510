import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { onTestFinished, type TestContext } from 'vitest';

/** A machine with a network namespace of its own. */
export interface NetworkHost {
  readonly ip: string;
  /** The arguments of `nsenter` that precede a command for this machine. */
  readonly enter: readonly string[];
}

const entering = (pid: number): string[] => ['-t', String(pid), '-U', '-n', '--preserve-credentials'];

/**
 * Creates one machine for each name, on a bridge that has no route to any other network. It needs no privileges, and skips the
 * test where the system does not allow it.
 */
export async function privateNetwork<Name extends string>(
  names: readonly Name[],
  context: TestContext,
): Promise<Record<Name, NetworkHost>> {
  const probe =
    'nsenter --version && ip link add hub type bridge && ip link add port0 type veth peer name eth0';
  const { status, error, stderr } = spawnSync('unshare', ['-rn', 'sh', '-c', probe], { encoding: 'utf8' });
  if (status !== 0) context.skip(`this system has no network namespaces: ${error?.message ?? stderr.trim()}`);
  const hub = await holdNamespace('unshare', ['-rn']);
  runIn(hub, 'ip link add hub type bridge; ip link set hub up');
  const hosts = {} as Record<Name, NetworkHost>;
  for (const [at, name] of names.entries()) {
    const [pid, ip] = [
      await holdNamespace('nsenter', [...entering(hub), 'unshare', '-n']),
      `10.0.0.${at + 1}`,
    ];
    runIn(
      hub,
      `ip link add port${at} type veth peer name eth0 netns ${pid}; ip link set port${at} master hub up`,
    );
    runIn(pid, `ip link set lo up; ip address add ${ip}/24 dev eth0; ip link set eth0 up`);
    hosts[name] = { ip, enter: entering(pid) };
  }
  return hosts;
}

/** Returns the id of a process that keeps a new namespace alive until the test ends. */
async function holdNamespace(command: string, args: readonly string[]): Promise<number> {
  const holder = spawn(command, [...args, 'sh', '-c', 'echo; exec cat'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => void holder.kill());
  await once(holder.stdout, 'data');
  return holder.pid as number;
}

function runIn(pid: number, script: string): void {
  const { status, stderr } = spawnSync('nsenter', [...entering(pid), 'sh', '-ec', script], {
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`${script}: ${stderr}`);
}
