import { hostname } from 'node:os';

/** Environment of this process. */
export const host = {
  /** Host name and process id, to identify the process to people. */
  label(): string {
    return `${hostname()}/${process.pid}`.slice(-128);
  },

  /** True in AWS Lambda, which freezes the process between invocations. */
  isLambda(): boolean {
    return process.env.AWS_LAMBDA_FUNCTION_NAME !== undefined;
  },

  /** Kind of Lambda environment, by the variables that Lambda sets. */
  platform(): { readonly overlaps: boolean; readonly snapshots: boolean } {
    const { AWS_LAMBDA_MAX_CONCURRENCY: most, AWS_LAMBDA_INITIALIZATION_TYPE: type } = process.env;
    return { overlaps: Boolean(most), snapshots: type === 'snap-start' };
  },

  /** Table and namespace, as the construct's `connect` sets them. An empty variable is unset. */
  defaults(): { readonly table: string | undefined; readonly namespace: string | undefined } {
    const { HOLDFAST_TABLE: table, HOLDFAST_NAMESPACE: namespace } = process.env;
    return { table: table || undefined, namespace: namespace || undefined };
  },

  /** Reports an error from background work, which has no caller to throw to. */
  warn(error: unknown): void {
    process.emitWarning(error instanceof Error ? error : String(error));
  },
} as const;
