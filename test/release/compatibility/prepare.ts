/** Builds the latest release ahead of the compatibility check, while the other core has work too. */
import { setup } from './setup.ts';

setup();
