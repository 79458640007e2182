import assert from "node:assert/strict";
import fs from "node:fs";

import * as gestadb from "gestadb";
import * as testing from "gestadb/testing";
import { z } from "zod";

import scenario from "./scenario.cjs";

assert.ok(!("require" in globalThis));

export default () => scenario({ gestadb, testing, z, assert, fs });
