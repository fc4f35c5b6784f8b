import * as fc from 'fast-check';

/** Runs a property, and returns how it went instead of throwing, as a negative control needs. */
export async function checkProperty<Inputs>(
  property: fc.Property<Inputs>,
  parameters: fc.Parameters<Inputs>,
): Promise<fc.RunDetails<Inputs>> {
  const { promise, resolve } = Promise.withResolvers<fc.RunDetails<Inputs>>();
  const plugins = [...(parameters.plugins ?? []), () => ({ onAllRunsComplete: resolve })];
  await fc.assert(property, { ...parameters, plugins, noDefaultPlugins: true });
  return promise;
}
