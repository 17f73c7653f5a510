import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { memberSettings } from '../../src/service/settings.ts';

const read = (file: string) =>
  readFileSync(new URL(`../../examples/service/${file}`, import.meta.url), 'utf8');
const objects = parseAllDocuments(read('kubernetes.yaml')).map((document) => document.toJS());
const objectOf = (kind: string) => objects.find((object) => object.kind === kind);
const image = {
  NODE_ENV: 'production',
  KONTIKI_DIRECTORY: /KONTIKI_DIRECTORY=(\S+)/.exec(read('Dockerfile'))?.[1],
};

it('the image has the migrations, and a user other than root', () => {
  expect(read('Dockerfile')).toMatch(/^COPY migrations .*^USER [1-9]/ms);
});

it.each(['n1', 'n2', 'n3', 'client'])('the container %s has valid settings and only its own key', (name) => {
  const container = parse(read('compose.yaml'), { merge: true }).services[name];
  const { listen } = memberSettings({ id: container.hostname }, { ...image, ...container.environment });
  expect(listen).toBe(name === 'client' ? null : '0.0.0.0:7001');
  expect(container.read_only).toBe(true);
  expect(container.volumes.filter((volume: string) => volume.startsWith('.'))).toEqual(
    ['ca.pem', `${name}.pem`, `${name}.key`].map((file) => `./certs/${file}:/certs/${file}:ro`),
  );
});

it("the StatefulSet's pods are the members, and no two share a machine", () => {
  const { metadata, spec } = objectOf('StatefulSet');
  const { members } = memberSettings(
    { id: `${metadata.name}-0` },
    { ...image, ...objectOf('ConfigMap').data },
  );
  expect(members).toHaveLength(spec.replicas);
  expect(members?.[2]?.address).toBe(`${metadata.name}-2.${spec.serviceName}:7001`);
  expect(spec.template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution).toEqual([
    { topologyKey: 'kubernetes.io/hostname', labelSelector: spec.selector },
  ]);
  expect(objectOf('PodDisruptionBudget').spec.selector).toEqual(spec.selector);
});

it.each(['StatefulSet', 'Deployment'])('the pods of the %s are restricted and read-only', (kind) => {
  const securityContext = {
    allowPrivilegeEscalation: false,
    readOnlyRootFilesystem: true,
    capabilities: { drop: ['ALL'] },
  };
  expect(objectOf(kind).spec.template.spec).toMatchObject({
    securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [{ securityContext }],
  });
});

it.each(['compose.yaml', 'kubernetes.yaml'])(
  'the template `typescript` has the same %s, but no metrics to scrape',
  (file) => {
    expect(read(`../typescript/${file}`)).toBe(read(file).replace(/.*prometheus\.io.*\r?\n/g, ''));
  },
);
