import "./ops.css";

export { Cluster } from "./cluster";
export { Flows } from "./flows";
export { Overview } from "./overview";
export { Resources } from "./resources";
