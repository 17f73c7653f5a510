import type { CliEnvironment } from '../../../../cli/environment.ts';
import { type TestEnvironment, testMachine } from '../../../lab/cli/test-machine.ts';
import type { Options } from '../../../node/nodes.ts';
import { type Outcome, outcomeOf } from '../../../support/cli.ts';
import { VirtualCluster } from '../../../support/virtual-cluster.ts';

export const served = { serveAdmin: { insecure: true } } as const;

/** Runs commands against a cluster of `a`, `b` and `c` in virtual time. */
export class Operator {
  readonly cluster = new VirtualCluster();

  static async play(
    script: (operator: Operator) => Promise<void>,
    options: (id: string) => Partial<Options> = () => ({}),
  ): Promise<void> {
    const operator = new Operator();
    await operator.cluster.play(async () => {
      await operator.cluster.bootstrap(['a', 'b', 'c'], (id) => ({ ...served, ...options(id) }));
      await script(operator).finally(() => operator.cluster.close());
    });
  }

  get followers(): string[] {
    return this.cluster.followers.map(({ id }) => id);
  }

  environment(options: { liveColumns?: number } = {}): TestEnvironment {
    const variables = { KONTIKI_ENDPOINTS: 'a=a,b=b,c=c' };
    return testMachine({ ...options, variables, clientPlatform: this.cluster.clientPlatform });
  }

  async run<Args>(
    command: (args: Args, env: CliEnvironment) => Promise<number>,
    args: NoInfer<Args>,
    env = this.environment(),
  ): Promise<Outcome> {
    return outcomeOf(await command(args, env), env);
  }

  /** Starts a server that asks to join. */
  async start(id: string): Promise<void> {
    const join = { seeds: this.cluster.nodes.map(({ id }) => ({ id, address: id })) };
    this.cluster.nodes.push(await this.cluster.open(id, { ...served, join }));
  }
}
