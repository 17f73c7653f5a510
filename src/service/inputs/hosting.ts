import type { Variables } from './reader.ts';

/**
 * The variables that hosting platforms set in a running instance. These platforms can run
 * several instances at once, and a deploy replaces the working directory.
 */
const PLATFORMS: Readonly<Record<string, string>> = {
  KUBERNETES_SERVICE_HOST: 'in Kubernetes',
  ECS_CONTAINER_METADATA_URI_V4: 'on Amazon ECS',
  AWS_LAMBDA_FUNCTION_NAME: 'on AWS Lambda',
  K_SERVICE: 'on Cloud Run',
  GAE_INSTANCE: 'on App Engine',
  CONTAINER_APP_REPLICA_NAME: 'on Azure Container Apps',
  WEBSITE_INSTANCE_ID: 'on Azure App Service',
  FLY_MACHINE_ID: 'on Fly.io',
  DYNO: 'on Heroku',
  NOMAD_ALLOC_ID: 'on Nomad',
  RAILWAY_REPLICA_ID: 'on Railway',
  RENDER_INSTANCE_ID: 'on Render',
};

/** Says on which hosting platform this process runs, or returns undefined if there is no sign of one. */
export function hostingOf(variables: Variables): string | undefined {
  const name = Object.keys(PLATFORMS).find((one) => variables[one]);
  return name && `this process runs ${PLATFORMS[name]} (${name} is set)`;
}
