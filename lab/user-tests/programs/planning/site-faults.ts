import { ownLinesOf } from '../../sandbox/call-site.ts';
import type { Call } from '../calls.ts';
import type { InjectedFault } from '../run-context.ts';
import { groupByRoute } from '../tracing/routes.ts';

interface Site {
  readonly example: Call;
  readonly route: string | undefined;
  readonly faults: Set<string>;
}

/** Collects the kinds of fault that each site of a survey has had, for the result of a test. */
export class SiteFaults {
  readonly #bySite = new Map<string, Site[]>();

  learn(calls: readonly Call[]): void {
    for (const [site, some] of Map.groupBy(calls, (call) => call.site)) {
      const routes = [...groupByRoute(some)];
      this.#bySite.getOrInsert(
        site,
        routes.map(([route, [example]]) => ({ example: example as Call, route, faults: new Set() })),
      );
    }
  }

  add({ planned, call }: InjectedFault): void {
    if (planned === null || call === null) return;
    for (const { route, faults } of this.#bySite.get(call.site) ?? [])
      if (route === undefined || call.routes?.includes(route)) faults.add(planned.name);
  }

  describe(): Record<string, string[]> {
    const byName = Map.groupBy([...this.#bySite.values()].flat(), nameOf);
    return Object.fromEntries(
      [...byName].map(([name, sites]) => [
        name,
        [...new Set(sites.flatMap(({ faults }) => [...faults]))].sort(),
      ]),
    );
  }
}

/** For example `fetch POST pay.example/v1/refunds at http.mjs:4, worker.mjs:31`. */
function nameOf({ example: { shape, own, destination, stack }, route }: Site): string {
  if (own !== undefined) return `Kontiki's own ${shape}`;
  const lines = ownLinesOf(stack);
  const call = route === undefined ? shape : `${shape.split(' ', 2).join(' ')} ${destination}${route}`;
  return lines.length === 0 ? call : `${call} at ${lines.join(', ')}`;
}
