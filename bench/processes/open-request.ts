/** The first request that a parent sends to a replica process. It makes the process open its replica. */
export interface OpenRequest {
  readonly kind: 'open';
  readonly id: string;
  readonly members: readonly { readonly id: string; readonly address: string }[];
  readonly directory: string;
}
