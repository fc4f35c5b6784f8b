import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { selectSchema } from '../../../../../tools/admin/schemas/select-schema.ts';

const SCHEMAS = { 'plan/*': z.number(), 'plan/eu/*': z.string(), 'plan/eu/free': z.null() };

describe('the schema of a document', () => {
  it.each([
    ['plan/acme', 'plan/*'],
    ['plan/eu/acme', 'plan/eu/*'],
    ['plan/eu/free', 'plan/eu/free'],
  ] as const)('named %s is that of %s', (name, key) => {
    expect(selectSchema(SCHEMAS, name)).toBe(SCHEMAS[key]);
  });

  it.each(['plans/acme', 'constructor'])('named %s is missing', (name) => {
    expect(selectSchema(SCHEMAS, name)).toBeUndefined();
  });

  it('needs an export that maps names to schemas', () => {
    expect(() => selectSchema(undefined, 'limits')).toThrow('its default export must be');
    expect(() => selectSchema(z.object({}), 'limits')).toThrow('its default export must be');
    expect(() => selectSchema({ limits: {} }, 'limits')).toThrow('limits is not a Standard Schema');
  });
});
