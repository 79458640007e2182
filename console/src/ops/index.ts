import "./ops.css";

export { Cluster } from "./cluster";
export { Flows } from "./flows";
export { Handlers } from "./handlers";
export { Overview } from "./overview";
export { Resources } from "./resources";
