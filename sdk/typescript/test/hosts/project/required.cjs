const modules = {
  gestadb: require("gestadb"),
  testing: require("gestadb/testing"),
  z: require("zod").z,
  assert: require("node:assert/strict"),
  fs: require("node:fs"),
};

module.exports = () => require("./scenario.cjs")(modules);
