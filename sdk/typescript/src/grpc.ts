// The only module that loads gRPC. The order of its imports matters.

import { removeGlobalRequire } from "./global-require.js";

import * as grpc from "@grpc/grpc-js";

removeGlobalRequire();

export { grpc };
