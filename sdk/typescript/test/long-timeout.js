// Preloaded into the programs of the documentation, so that a stalled disk does not make them exceed their deadline.

import { defaults } from "../dist/options.js";

defaults.timeoutMs = 60_000;
